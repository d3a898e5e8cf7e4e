package podlabel

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

const key, ours = "leader-of", "ours"

// world has the Pods of a namespace, and the log of a Labeler in the Pod "own". Any request but list and patch panics.
type world struct {
	typedcorev1.PodInterface

	mu          sync.Mutex
	pods        map[string]*corev1.Pod
	beforePatch func() // It runs once, as a writer that comes between a list and a patch.
	lines       []string
}

// newWorld creates the Pod "own", and Pods with these values of the label.
func newWorld(values map[string]string) *world {
	w := &world{pods: map[string]*corev1.Pod{"own": {ObjectMeta: metav1.ObjectMeta{Name: "own", ResourceVersion: "1"}}}}
	for pod, value := range values {
		w.write(pod, &value)
	}
	return w
}

// write sets or removes the label of a Pod, and gives the Pod a new version.
func (w *world) write(name string, value *string) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: "1"}}
	if old := w.pods[name]; old != nil {
		pod.ResourceVersion += old.ResourceVersion
	}
	if value != nil {
		pod.Labels = map[string]string{key: *value}
	}
	w.pods[name] = pod
}

func (w *world) List(_ context.Context, o metav1.ListOptions) (*corev1.PodList, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	byLabel, byField := must.Get(labels.Parse(o.LabelSelector)), fields.ParseSelectorOrDie(o.FieldSelector)
	list := new(corev1.PodList)
	for name, pod := range w.pods {
		if byLabel.Matches(labels.Set(pod.Labels)) && byField.Matches(fields.Set{"metadata.name": name}) {
			list.Items = append(list.Items, *pod)
		}
	}
	return list, nil
}

func (w *world) Patch(_ context.Context, name string, _ types.PatchType, body []byte, _ metav1.PatchOptions, _ ...string) (*corev1.Pod, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.beforePatch != nil {
		w.beforePatch()
		w.beforePatch = nil
	}
	var patch podPatch
	if err := json.Unmarshal(body, &patch); err != nil {
		return nil, err
	}
	if version := patch.Metadata.ResourceVersion; version != "" && version != w.pods[name].ResourceVersion {
		return nil, apierrors.NewConflict(corev1.Resource("pods"), name, errors.New("the Pod has changed"))
	}
	w.write(name, patch.Metadata.Labels[key])
	return w.pods[name], nil
}

// start returns a Labeler that has made its first attempt, as a follower. It needs a bubble.
func (w *world) start(t *testing.T, isShared bool) *Labeler {
	logger := funcr.New(func(_, line string) { w.do(func() { w.lines = append(w.lines, line) }) }, funcr.Options{})
	l, err := NewLabeler(Label{Pods: w, Pod: "own", Key: key, Value: ours, IsShared: isShared}, func() bool { return true }, logger)
	must.Succeed(t, err)
	go l.Run(t.Context())
	synctest.Wait()
	return l
}

func (w *world) do(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// want checks the values of the label on all Pods, and that the log has one line for each text.
func (w *world) want(t *testing.T, want map[string]string, texts ...string) {
	t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	values := make(map[string]string)
	for name, pod := range w.pods {
		if value, isSet := pod.Labels[key]; isSet {
			values[name] = value
		}
	}
	if !maps.Equal(values, want) {
		t.Errorf("the Pods have the values %q, want %q", values, want)
	}
	if len(w.lines) != len(texts) {
		t.Fatalf("the log is %q, want %q", w.lines, texts)
	}
	for i, text := range texts {
		if !strings.Contains(w.lines[i], text) {
			t.Errorf("the log has %s, want %s", w.lines[i], text)
		}
	}
}

func TestLabelFollowsTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(map[string]string{"own": ours, "killed": ours, "neighbour": "theirs"})
		l := w.start(t, false)
		w.want(t, map[string]string{"killed": ours, "neighbour": "theirs"})
		<-l.Set(true)
		w.want(t, map[string]string{"own": ours, "neighbour": "theirs"})
		<-l.Set(false)
		w.want(t, map[string]string{"neighbour": "theirs"})
	})
}

func TestReplicaNeitherRemovesNorOverwritesAnotherValue(t *testing.T) {
	for _, isShared := range []bool{false, true} {
		for _, other := range []string{"theirs", ""} {
			synctest.Test(t, func(t *testing.T) {
				values, reason := map[string]string{"own": other}, `another value: leader-of is \"`+other+`\"`
				w := newWorld(values)
				l := w.start(t, isShared)
				w.want(t, values)
				l.Set(true)
				time.Sleep(time.Minute)
				w.want(t, values, reason)
				<-l.Set(false)
				w.want(t, values, reason)
			})
		}
	}
}

func TestLeaderSetsItsLabelWhenTheOtherValueIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(map[string]string{"own": "theirs", "killed": ours})
		confirmed := w.start(t, false).Set(true)
		w.want(t, map[string]string{"own": "theirs"}, "a key that nothing else uses")
		w.do(func() { w.write("own", nil) })
		<-confirmed
		w.want(t, map[string]string{"own": ours}, "a key that nothing else uses")
	})
}

func TestValueThatIsWrittenJustBeforeThePatchStays(t *testing.T) {
	theirs := "theirs"
	for _, wasLeader := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(nil)
			l := w.start(t, false)
			<-l.Set(wasLeader)
			w.do(func() { w.beforePatch = func() { w.write("own", &theirs) } })
			l.Set(!wasLeader)
			if wasLeader {
				w.want(t, map[string]string{"own": theirs})
			} else {
				w.want(t, map[string]string{"own": theirs}, "another value")
			}
		})
	}
}

// The kubelet writes the status of a Pod that stops, and a manager waits for only one attempt.
func TestFirstAttemptRemovesTheLabelOfAPodThatChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(nil)
		l := w.start(t, false)
		<-l.Set(true)
		w.do(func() { w.beforePatch = func() { w.pods["own"].ResourceVersion += "0" } })
		<-l.Remove()
		w.want(t, nil)
	})
}

func TestOnlyALeaderReportsThatItsPodIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(nil)
		delete(w.pods, "own")
		l := w.start(t, false)
		w.want(t, nil)
		l.Set(true)
		w.want(t, nil, "there is no such Pod")
	})
}
