package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

func TestRemovedReplicaIsNotToldToRecover(t *testing.T) {
	st := &raft.Status{ID: 2, Members: raft.Membership{Members: []raft.Member{{ID: 1, Instance: 1, Role: raft.Voter, Region: "eu"}},
		Removed: []raft.RemovedMember{{ID: 2, Instance: 2}}}}
	a := New(Host{Identity: identity.Record{NodeID: 2, Instance: 2}, Now: time.Now, Registerer: prometheus.NewRegistry(),
		Status: func() *raft.Status { return st }}, Options{})
	defer a.Close()
	if _, err := a.Begin(Request{}).Wait(t.Context()); err == nil || !strings.Contains(err.Error(), "was removed") {
		t.Error(err)
	}
}
