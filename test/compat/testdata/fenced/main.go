// This program is a leader that never learns of the end of its term, written against the released API. Its arguments are the URL of
// Redis, its election and its annotation. It leads once, and prints "ready". Then it reads lines with a verb and the name of a
// ConfigMap, writes with the epoch of that term, and prints "written", "refused" or an error.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/redlock"
)

func main() {
	ctrl.SetLogger(klog.Background())
	plain, err := client.New(ctrl.GetConfigOrDie(), client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fence := fenced.Fence{Annotation: os.Args[3]}
	api, err := fence.Client(plain, election.EpochFrom)
	if err != nil {
		log.Fatal(err)
	}
	term := leadOnce(os.Args[1], os.Args[2])
	fmt.Println("ready")
	for {
		var verb, name string
		if _, err := fmt.Scanln(&verb, &name); err != nil {
			return
		}
		if verb == "install" {
			err = fence.Install(term, plain)
		} else {
			err = write(term, api, verb, name)
		}
		switch {
		case err == nil:
			fmt.Println("written")
		case errors.Is(err, fenced.ErrStale) || apierrors.IsForbidden(err):
			fmt.Println("refused")
		default:
			fmt.Printf("%q\n", err)
		}
	}
}

func leadOnce(url, name string) (term context.Context) {
	options, err := redis.ParseURL(url)
	if err != nil {
		log.Fatal(err)
	}
	manager, err := redlock.NewSingle(redis.NewClient(options), redlock.Config{OperationTimeout: 2 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	err = election.Lead(context.Background(), election.Config{Manager: manager, Namespace: "my-namespace", Name: name}, func(ctx context.Context) error {
		term = context.WithoutCancel(ctx)
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	return term
}

func write(ctx context.Context, api client.Client, verb, name string) error {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	switch verb {
	case "create":
		return api.Create(ctx, cm)
	case "update":
		if err := api.Get(ctx, client.ObjectKeyFromObject(cm), cm); err != nil {
			return err
		}
		return api.Update(ctx, cm)
	case "overwrite":
		return api.Update(ctx, cm)
	case "patch":
		return api.Patch(ctx, cm, client.MergeFrom(cm.DeepCopy()))
	case "apply":
		return api.Apply(ctx, corev1apply.ConfigMap(name, cm.Namespace), client.FieldOwner("operator"), client.ForceOwnership)
	case "apply-without-force":
		return api.Apply(ctx, corev1apply.ConfigMap(name, cm.Namespace), client.FieldOwner("operator"))
	case "delete":
		return api.Delete(ctx, cm)
	}
	return fmt.Errorf("there is no verb %q", verb)
}
