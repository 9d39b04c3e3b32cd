package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// A member whose directory was restored from an older copy has lost entries that it had
// acknowledged. The leader detects this (see package raft) and notifies the member. The member's
// earlier promises are void, so it must continue under a new instance:
//
//  1. The leader demotes it to a non-voter.
//  2. The node generates a new instance and is reopened. It keeps the data on its disk.
//  3. The node reclaims its ID, and becomes a voter again once it has caught up.
//
// The process waits while the other voters are too few to form a quorum. If the leader changes in
// the meantime, the next leader first replicates all entries to the member, which also repairs the
// member's log.

// A rollbackNotice is the leader's message to a member that has lost entries. Encoding:
//
//	kind u8 = 13 · instance of the member u64 · renew u8
type rollbackNotice struct {
	instance uint64
	renew    bool // the member is no longer a voter and may generate a new instance
}

func (p rollbackNotice) encode() []byte {
	return wire.AppendBool(binary.BigEndian.AppendUint64([]byte{byte(requestRollback)}, p.instance), p.renew)
}

func parseRollbackNotice(b []byte) (rollbackNotice, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	p := rollbackNotice{instance: r.BE64(), renew: r.Bool()}
	r.FailIf(kind != requestRollback)
	return p, r.end(requestRollback)
}

// ErrRolledBack is the fatal error of a node whose directory was restored from an older copy. The
// node already has a new instance and should be reopened.
var ErrRolledBack = errors.New("the directory of this node was put back from an older copy, so the node must rejoin the cluster")

func rollbackReason(id uint64) string {
	return fmt.Sprintf("node %d has lost entries that it had acknowledged: its directory was put back from an older copy", id)
}

// sendRollbackNotices notifies the members that have lost entries, about once per election timeout.
func (in *introducer) sendRollbackNotices() {
	st := in.status.Load()
	if st.Role != raft.Leader || in.raft.ticks%uint64(in.opts.ElectionTicks) != 0 {
		return
	}
	for _, p := range st.Peers {
		if m, ok := st.Members.Get(p.ID); p.Lost && ok {
			if m.Role == raft.Voter && !slices.Contains(in.loggedIDs, p.ID) {
				in.loggedIDs, in.rollbackSeenAt = append(in.loggedIDs, p.ID), in.raft.ticks
				in.opts.Logger.Error(rollbackReason(p.ID)+"; the node does not count toward a quorum until it rejoins, which happens automatically "+
					"once the other voters form a quorum", "node", p.ID)
			}
			in.net.SendRequest(p.ID, rollbackNotice{p.Instance, m.Role == raft.Joining && !st.MembersPending}.encode())
		}
	}
}

// handleRollbackNotice processes the leader's notice that this node has lost entries.
func (in *introducer) handleRollbackNotice(from uint64, payload []byte) error {
	p, err := parseRollbackNotice(payload)
	if err != nil || from != in.raft.core.SoftState().Leader || p.instance != in.identity.Instance() {
		return err
	}
	// The leader repeats the notice before this period ends.
	in.rolledBackUntil = in.raft.ticks + uint64(3*in.opts.ElectionTicks)
	in.health.setRejected(rollbackReason(in.opts.NodeID))
	if !p.renew || !in.hasAppliedDemotion() {
		return nil
	}
	err = in.identity.Update(func(id *identity.Record) {
		id.Instance = identity.NewInstance(in.rand)
	})
	if err != nil {
		in.opts.Logger.Error("failed to write this node's new instance; will retry", "error", err)
		return nil
	}
	in.fail(ErrRolledBack)
	return nil
}

// hasAppliedDemotion reports whether this node has applied the change that made it a joining
// member. The node must apply that change before it is reopened, or it will not reclaim its ID. It
// cannot learn of the change afterwards, because the leader ignores responses from the new
// instance. The leader repeats its notice in the meantime.
func (in *introducer) hasAppliedDemotion() bool {
	st := in.raft.core.Status()
	m, ok := st.Members.Get(in.opts.NodeID)
	return ok && m.Role == raft.Joining && st.Applied >= st.MembersIndex
}

// demoteRolledBack returns a membership that turns a rolled-back voter into a joining member. It
// does so only if the other voters can commit the change. This is a single change, which the next
// leader completes if necessary. The change waits until every other voter has been confirmed active
// since the rollback was detected. The same incident may have affected those voters too, and a
// change that cannot be committed would block the next leader from repairing the member.
func (in *introducer) demoteRolledBack(st *raft.Status) raft.Membership {
	if in.rollbackSeenAt == 0 || in.raft.ticks < in.rollbackSeenAt+uint64(2*in.opts.ElectionTicks) {
		return st.Members
	}
	for _, p := range st.Peers {
		at := slices.IndexFunc(st.Members.Members, func(m raft.Member) bool { return m.ID == p.ID })
		if !p.Lost || at < 0 {
			continue
		}
		next := membership.WithRole(st.Members, at, raft.Joining)
		if st.Members.Members[at].Role == raft.Voter && membership.CheckQuorum(st, next, membership.AnyContact) == nil {
			return next
		}
	}
	return st.Members
}

// reclaimID asks the leader to assign the joining member m to this node. The membership still
// records the instance that this node had before the rollback.
func (in *introducer) reclaimID(leader uint64, m raft.Member) {
	c := newJoin(nodeapi.JoinRequest{NodeID: m.ID, Instance: in.identity.Instance(),
		RaftAddr: in.opts.RaftAddr, HTTPAddr: in.opts.HTTPAddr})
	c.Incarnation, c.Number = in.raft.incarnation, in.reclaimNumber
	c.Keyed = true // not a client request, so it needs no access key
	in.net.SendRequest(leader, c.Encode())
}
