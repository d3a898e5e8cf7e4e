//go:build long

package main

import (
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/story"
)

func TestMembersShareTheObjects(t *testing.T) {
	story.Happens(t, run, "All of it happened as it should")
}
