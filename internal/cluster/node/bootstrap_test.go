package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestInitialMembersMustMatch checks that a directory opens only with the initial members that it
// was bootstrapped with, or with none.
func TestInitialMembersMustMatch(t *testing.T) {
	fsys := vfs.NewMem()
	opts := testOptions(fsys)
	opts.RaftAddr = "a:1"
	opts.Initial = []Founder{{NodeID: 1, RaftAddr: "a:1"}}
	if err := openNode(t, opts).Close(); err != nil {
		t.Fatal(err)
	}
	for _, other := range [][]Founder{{{NodeID: 1, RaftAddr: "b:1"}}, {{NodeID: 1, RaftAddr: "a:1"}, {NodeID: 2, RaftAddr: "b:1"}}} {
		opts.Initial = other
		var rejected *identity.RefusedError
		if n, err := Open(opts); !errors.As(err, &rejected) {
			t.Errorf("%v: %v, %v", other, n, err)
		} else if strings.Contains(err.Error(), "--initial-absent 2") != (len(other) == 2) {
			t.Errorf("%v: %v", other, err)
		}
	}
	for _, same := range [][]Founder{nil, {{NodeID: 1, RaftAddr: "a:1"}}} {
		opts.Initial = same
		if err := openNode(t, opts).Close(); err != nil {
			t.Error(err)
		}
	}
}
