package node

import (
	"context"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// This file enforces the checklist's restrictions of applications and holds. That of values is in
// withholding.go.

// MayBlockApplications reports whether an application's request must pass AdmitApplications.
func (n *Node) MayBlockApplications() bool {
	// A new member gets the access keys with its snapshot, and the checklist possibly only afterwards.
	mayLackList := n.hasJoinedSuccessor.Load() && !n.lifecycle.caughtUp.Load()
	list, _ := n.currentChecklist()
	return mayLackList || list.BlocksApplications()
}

// AdmitApplications returns a *nodeapi.Unavailable while the ledger may lack revocations after a restore.
func (n *Node) AdmitApplications(ctx context.Context) error {
	// Another member may just have taken the operator's mark.
	if err := n.Barrier(ctx); err != nil {
		return err
	}

	if list, _ := n.currentChecklist(); !list.BlocksApplications() {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady,
		Detail: "applications wait, because this ledger was restored, and may lack later revocations; an admin must run " +
			"scribe erase --replay with the newest list or, if none is missing, scribe disaster done access"}
}

// pausesHolds implements writeplan.Planner.PausesHolds.
func (n *Node) pausesHolds() bool {
	list, _ := n.currentChecklist()
	return list.PausesHolds()
}
