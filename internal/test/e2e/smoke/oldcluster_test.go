package smoke

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/olddata"
)

// A cluster below the floor needs only a quorum to raise its level.
func TestOldClusterStartsWithoutOneMember(t *testing.T) {
	forEachOldCluster(t, func(old *oldLedger) {
		first, second := old.launchMember(1), old.launchMember(2)
		for _, node := range []*e2e.Process{first, second} {
			old.awaitFloor(node)
		}
		second.Put("meanwhile", "without node 3")

		third := old.launchMember(3)
		old.awaitFloor(third)
		third.Get("/v1/kv/meanwhile").WantStatus(200).WantBody("without node 3")

		// Each quorum now needs the member that has returned.
		first.Stop()
		e2e.Eventually(old.t, func() string {
			if response := third.Do("PUT", "/v1/kv/afterwards", []byte("without node 1")); response.Status != 201 {
				return string(response.Body)
			}
			return ""
		})
		second.Get("/v1/kv/afterwards").WantStatus(200).WantBody("without node 1")
	})
}

func TestOldClusterIsRecoveredFromOneMember(t *testing.T) {
	forEachOldCluster(t, func(old *oldLedger) {
		old.wantOutput(nil, "recover node-2 --yes", "")
		survivor := old.launchMember(2)
		old.awaitFloor(survivor)
		survivor.Put("afterwards", "alone")
	})
}

func forEachOldCluster(t *testing.T, test func(*oldLedger)) {
	t.Parallel()
	for _, set := range olddata.Sets {
		if set.Members == 1 {
			continue
		}
		t.Run(set.String(), func(t *testing.T) {
			t.Parallel()
			old := unpackOldLedger(t, set)
			old.ReservePorts(t)
			test(old)
		})
	}
}

// launchMember starts a member of a cluster without waiting for it. The ports must be reserved.
func (old *oldLedger) launchMember(id int) *e2e.Process {
	node := old.launch(fmt.Sprint("node-", id), "--node-id", strconv.Itoa(id),
		"--raft-listen", old.RaftAddr(id), "--initial-cluster", old.InitialCluster())
	node.Member = true
	return node
}

// awaitFloor waits until a node is ready, and checks that it then has the floor and all old entries.
func (old *oldLedger) awaitFloor(node *e2e.Process) {
	old.t.Helper()
	node.AwaitReady()
	if level := node.Status().Level; level != identity.Floor {
		old.t.Fatalf("%s is ready at feature level %d", node.Dir, level)
	}
	old.checkEntries(node, len(old.entries))
	old.checkRoot(node)
}
