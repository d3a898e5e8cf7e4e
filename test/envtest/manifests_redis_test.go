//go:build envtest

package envtest

import (
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// exampleLease is the key of the lease that the Redis user of startExampleRedis may write.
const exampleLease = "{ns/example-controller}:lease"

// startExampleRedis starts the one Redis of an overlay, and returns it with a client of its user.
func startExampleRedis(t *testing.T, all manifests) (server *redistest.Server, elector *redis.Client) {
	t.Helper()
	d := &deployment{t: t, namespace: "ns"}
	d.startRedis(all)
	server = d.redis[0]
	elector = redis.NewClient(&redis.Options{Addr: server.Addr(), Username: "elector", Password: d.password, ReadTimeout: wait.Timeout})
	t.Cleanup(func() { _ = elector.Close() })
	return server, elector
}

// An election writes as much as the volume holds in about three days. This test writes more than that, in larger pieces.
func TestManifestsRedisStaysWithinItsVolumeAndItsMemory(t *testing.T) {
	t.Parallel()
	all := render(t, deployDir+"overlays/or-lease")
	spec := only[appsv1.StatefulSet](t, all, "StatefulSet").Spec
	volume := spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().Value()
	memory := spec.Template.Spec.Containers[0].Resources.Limits.Memory().Value()
	server, elector := startExampleRedis(t, all)
	dir := settingOf(t, server, "dir")

	const piece = 1 << 20
	value := strings.Repeat("x", piece)
	for written := int64(piece); written <= volume*5/4; written += piece {
		must.Succeed(t, elector.Set(t.Context(), exampleLease, value, 0).Err())
		if used := sizeOf(t, dir); used > volume/2 { // The file system and the next rewrite need room too.
			t.Fatalf("after %d bytes of writes, Redis uses %d bytes of a volume of %d", written, used, volume)
		}
		if used := infoOf(t, server, "used_memory_rss"); used > memory/2 { // A rewrite forks the process.
			t.Fatalf("after %d bytes of writes, Redis uses %d bytes of memory, and its limit is %d", written, used, memory)
		}
		awaitRewrite(t, server)
	}

	server.Restart()
	if kept, err := server.Client().Get(t.Context(), exampleLease).Result(); err != nil || kept != value {
		t.Errorf("after a restart, the key has %d of %d bytes: %v", len(kept), len(value), err)
	}
}

// awaitRewrite waits for a rewrite of the log that is due. An election writes so slowly that Redis always has that time.
func awaitRewrite(t *testing.T, server *redistest.Server) {
	t.Helper()
	threshold := must.Get(strconv.ParseInt(settingOf(t, server, "auto-aof-rewrite-min-size"), 10, 64))
	wait.For(t, "Redis has rewritten its log", func() bool { return infoOf(t, server, "aof_current_size") <= threshold })
}

func settingOf(t *testing.T, server *redistest.Server, name string) string {
	t.Helper()
	settings, err := server.Client().ConfigGet(t.Context(), name).Result()
	must.Succeed(t, err)
	return settings[name]
}

// infoOf returns a number from INFO.
func infoOf(t *testing.T, server *redistest.Server, field string) int64 {
	t.Helper()
	sections, err := server.Client().InfoMap(t.Context()).Result()
	must.Succeed(t, err)
	for _, section := range sections {
		if value, ok := section[field]; ok {
			return must.Get(strconv.ParseInt(value, 10, 64))
		}
	}
	t.Fatalf("INFO has no field %s", field)
	return 0
}

// sizeOf returns the bytes in the files under dir.
func sizeOf(t *testing.T, dir string) (size int64) {
	t.Helper()
	must.Succeed(t, filepath.Walk(dir, func(_ string, file os.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // Redis deletes old logs in the background.
			return nil
		}
		if err == nil {
			size += file.Size()
		}
		return err
	}))
	return size
}

func TestManifestsRedisTakesAnyPasswordFromItsFile(t *testing.T) {
	t.Parallel()
	all := render(t, deployDir+"overlays/or-lease")
	for _, e := range only[appsv1.StatefulSet](t, all, "StatefulSet").Spec.Template.Spec.Containers[0].Env {
		if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
			t.Errorf("Redis has a secret in the variable %s, which the kubelet can put into its arguments", e.Name)
		}
	}
	for _, password := range []string{"change-me", `a "b" 'c' \ $HOME #d`, "with a line break\n"} {
		setPassword(t, all, password)
		server, elector := startExampleRedis(t, all)
		if err := elector.Set(t.Context(), exampleLease, "1", 0).Err(); err != nil {
			t.Errorf("Redis refuses the password %q: %v", password, err)
		}
		if err := server.Client().Do(t.Context(), "AUTH", "elector", "wrong").Err(); !redis.HasErrorPrefix(err, "WRONGPASS") {
			t.Errorf("Redis answers a wrong password with %v", err)
		}
	}
}

func setPassword(t *testing.T, all manifests, password string) {
	t.Helper()
	for _, obj := range all {
		if obj.GetKind() == "Secret" {
			encoded := base64.StdEncoding.EncodeToString([]byte(password))
			must.Succeed(t, unstructured.SetNestedField(obj.Object, encoded, "data", "password"))
		}
	}
}
