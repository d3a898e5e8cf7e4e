//go:build envtest

package baddays

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/apiwait"
)

// plainController does the work of reconciler with a clientset, an informer and a work queue of client-go.
type plainController struct {
	api       kubernetes.Interface
	namespace string
}

func (o *operator) newPlainController() (plainController, error) {
	api, err := kubernetes.NewForConfig(o.cluster)
	return plainController{api: api, namespace: o.namespace}, err
}

func (c plainController) run(ctx context.Context) error {
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[ctrl.Request]())
	context.AfterFunc(ctx, queue.ShutDown)
	factory := informers.NewSharedInformerFactoryWithOptions(c.api, 0, informers.WithNamespace(c.namespace))
	objects := source.Informer{
		Informer: factory.Core().V1().ConfigMaps().Informer(),
		Handler:  &handler.EnqueueRequestForObject{}, Predicates: []predicate.Predicate{predicate.LabelChangedPredicate{}},
	}
	if err := objects.Start(ctx, queue); err != nil {
		return err
	}
	factory.Start(ctx.Done())
	for {
		request, isShutDown := queue.Get()
		if isShutDown {
			return nil
		}
		_, err := c.api.CoreV1().ConfigMaps(c.namespace).Patch(ctx, request.Name, types.MergePatchType, newPatch(), metav1.PatchOptions{})
		reportWrite(request.Name, err)
		if err != nil {
			queue.AddRateLimited(request)
		} else {
			queue.Forget(request)
		}
		queue.Done(request)
	}
}

// wrappedLeases hides the type of a client, as a wrapper for tracing or metrics does.
type wrappedLeases struct {
	coordinationv1client.LeasesGetter
}

// runElector is a program without a manager. It exits when its term ends.
func (o *operator) runElector(ctx context.Context, w way) error {
	if w == withAWrappedElector {
		//lint:ignore SA1019 Released programs still use it.
		o.cluster.Wrap(o.elector.WrapTransport)
	} else {
		apiwait.Enable(o.cluster)
	}
	c, err := o.newPlainController()
	if err != nil {
		return err
	}
	lock := &resourcelock.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Namespace: o.namespace, Name: o.leaseName},
		Client:    c.api.CoordinationV1(), LockConfig: resourcelock.ResourceLockConfig{Identity: rand.Text()},
	}
	if w == withAWrappedElector {
		lock.Client = wrappedLeases{lock.Client}
	}
	report(change{at: time.Now(), kind: started})
	d := o.durations()
	o.elector.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, ReleaseOnCancel: true, LeaseDuration: d.Lease, RenewDeadline: d.Renew, RetryPeriod: d.Retry,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				if err := withTerm(c.run)(ctx); err != nil {
					klog.Exit(err)
				}
			},
			OnStoppedLeading: func() {},
		},
	})
	if ctx.Err() == nil {
		return errors.New("the term has ended")
	}
	return nil
}
