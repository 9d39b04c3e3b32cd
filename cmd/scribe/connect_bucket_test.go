package main

import (
	"strings"
	"testing"
)

// TestBucketHasNoSuchKey checks that a key missing from an archive is reported as by a node, with
// the object store named as the source.
func TestBucketHasNoSuchKey(t *testing.T) {
	s := newArchiveFixture(t)
	for _, tc := range [][2]string{{"nothing", "key_not_found: "}, {"greeting", "key_not_found: the key was deleted"}} {
		for _, name := range []string{"get", "history"} {
			if name == "history" && tc[0] == "greeting" {
				continue // this key has a history
			}
			code, _, stderr := s.run(name, tc[0], "--bucket", s.url)
			want := "scribe: " + name + ": " + tc[0] + ": " + s.url + " answered 404 " + tc[1]
			if code != exitFailure || !strings.HasPrefix(stderr, want) || strings.Contains(stderr, "http") {
				t.Errorf("exit status %d, %q, not %q", code, stderr, want)
			}
		}
	}
}
