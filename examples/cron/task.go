package main

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Task is work that is done on a schedule. deploy/crd.yaml describes its fields.
type Task struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec   TaskSpec   `json:"spec"`
	Status TaskStatus `json:"status,omitzero"`
}

type TaskSpec struct {
	Schedule    string `json:"schedule"`
	TimeZone    string `json:"timeZone,omitempty"`
	Suspend     bool   `json:"suspend,omitempty"`
	WorkSeconds int32  `json:"workSeconds,omitempty"`
}

type TaskStatus struct {
	ObservedGeneration int64       `json:"observedGeneration"`
	Active             bool        `json:"active"`
	Suspended          bool        `json:"suspended"`
	LastScheduleTime   metav1.Time `json:"lastScheduleTime,omitzero"`
	LastSuccessfulTime metav1.Time `json:"lastSuccessfulTime,omitzero"`
	NextScheduleTime   metav1.Time `json:"nextScheduleTime,omitzero"`
	Problem            string      `json:"problem,omitempty"`
}

type TaskList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`

	Items []Task `json:"items"`
}

func newScheme() *runtime.Scheme {
	scheme, version := runtime.NewScheme(), schema.GroupVersion{Group: "cron.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &Task{}, &TaskList{})
	metav1.AddToGroupVersion(scheme, version)
	return scheme
}

// DeepCopyObject relies on Spec and Status having no pointers, slices or maps. Generate it with controller-gen when they do.
func (t *Task) DeepCopyObject() runtime.Object {
	c := *t
	t.ObjectMeta.DeepCopyInto(&c.ObjectMeta)
	return &c
}

func (l *TaskList) DeepCopyObject() runtime.Object {
	c := &TaskList{TypeMeta: l.TypeMeta, ListMeta: *l.ListMeta.DeepCopy()}
	for _, t := range l.Items {
		c.Items = append(c.Items, *t.DeepCopyObject().(*Task))
	}
	return c
}
