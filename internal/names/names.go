// Package names has the names of keys and of processes.
package names

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
)

// Keys are the Redis keys of one election. They share the hash tag {namespace/name}, and so a slot of a Redis Cluster.
type Keys struct {
	Lease   string // {namespace/name}:lease
	Epoch   string // {namespace/name}:epoch, the counter; never deleted
	LastRun string // {namespace/name}:last-run, of a job
	Fence   string // {namespace/name}:fence, the counter of a job in Go
}

// NewKeys returns the keys of the election namespace/name. The namespace may be empty.
func NewKeys(namespace, name string) (Keys, error) {
	if name == "" {
		return Keys{}, fmt.Errorf(`Name is "": the lease needs a name`)
	}
	if strings.ContainsAny(namespace, "{}/") {
		return Keys{}, fmt.Errorf("Namespace is %q: it must not contain { } or /", namespace)
	}
	if strings.ContainsAny(name, "{}") {
		return Keys{}, fmt.Errorf("Name is %q: it must not contain { or }", name)
	}
	return KeysOf(namespace, name), nil
}

// KeysOf is NewKeys for any names.
func KeysOf(namespace, name string) Keys {
	tag := "{" + namespace + "/" + name + "}"
	return Keys{Lease: tag + ":lease", Epoch: tag + ":epoch", LastRun: tag + ":last-run", Fence: tag + ":fence"}
}

// NewIdentity returns the name of the host with some random letters.
func NewIdentity() string {
	host, _ := os.Hostname() // the letters will do
	return host + "_" + strings.ToLower(rand.Text()[:8])
}
