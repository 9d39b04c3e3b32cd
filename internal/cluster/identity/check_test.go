package identity

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// TestCheck compares a directory with the configured node and initial members. Each rejection gives
// a remedy.
func TestCheck(t *testing.T) {
	a, b, c := bootstrap.InitialMember{NodeID: 1, RaftAddr: "a:1"}, bootstrap.InitialMember{NodeID: 2, RaftAddr: "b:1"}, bootstrap.InitialMember{NodeID: 3, RaftAddr: "c:1"}
	founded := &Record{NodeID: 1, ClusterID: first, Founding: []Member{{1, "a:1", ""}, {2, "b:1", ""}}}
	joined := &Record{NodeID: 1, ClusterID: first}
	moved := founded.Recover(second, []MovedMember{{NodeID: 1, RaftAddr: "c:1"}}, nil)
	type list = []bootstrap.InitialMember
	for name, tc := range map[string]struct {
		has     *Record
		node    uint64
		listed  list
		wantErr string // empty if accepted
	}{
		"no list":                      {has: founded, node: 1},
		"another node's":               {founded, 2, nil, "the directory belongs to node 1, but this is node 2; start with --node-id 1,"},
		"initial members in any order": {has: founded, node: 1, listed: list{b, a}},
		"one initial member only":      {founded, 1, list{a}, "the original list"},
		"one was absent":               {founded, 1, list{a, b, c}, "--initial-absent 3"},
		"a node that joined":           {joined, 1, list{a}, "remove the list"},
		"recovered, old list":          {moved, 1, list{a, b}, "the directory was recovered with the members 1=c:1"},
		"recovered, new list":          {has: moved, node: 1, listed: list{{NodeID: 1, RaftAddr: "c:1"}}},
	} {
		err := tc.has.Check("d", tc.node, tc.listed)
		if tc.wantErr == "" && err != nil || tc.wantErr != "" && (!errors.As(err, new(*RefusedError)) || !strings.Contains(err.Error(), tc.wantErr)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
