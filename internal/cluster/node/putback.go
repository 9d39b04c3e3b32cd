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

// A member whose directory was put back from an older copy has lost entries that it had acknowledged. The leader finds out
// (package raft) and tells it. What such a node has promised counts no more, so it goes on as another: the leader takes its
// vote, the node draws a new instance and is opened again, asks for its place, and gets the vote back once it has caught up.
// What it has on its disk is used. All this waits as long as the other voters are too few to decide without it; should the
// leadership end meanwhile, the next leader begins by bringing it all entries, which mends the same.

// putBack is what a leader tells a member that has lost entries. Encoding:
//
//	kind u8 = 13 · instance u64 of the member · renew u8: it has no vote any more, and may go on as another
type putBack struct {
	instance uint64
	renew    bool
}

func (p putBack) encode() []byte {
	return wire.AppendBool(binary.BigEndian.AppendUint64([]byte{byte(requestPutBack)}, p.instance), p.renew)
}

func parsePutBack(b []byte) (putBack, error) {
	r := newReader(b)
	kind := requestKind(r.U8())
	p := putBack{instance: r.BE64(), renew: r.Bool()}
	r.FailIf(kind != requestPutBack)
	return p, r.end(requestPutBack)
}

// ErrPutBack ends the node of a directory that was put back; it is to be opened again, and has a new instance by then.
var ErrPutBack = errors.New("the directory of this node was put back from an older copy, so it joins the others anew")

func putBackReason(id uint64) string {
	return fmt.Sprintf("node %d has lost entries that it had acknowledged: its directory was put back from an older copy", id)
}

// tellPutBack tells the members that have lost entries, about once in an election timeout.
func (n *Node) tellPutBack() {
	st := n.status.Load()
	if st.Role != raft.Leader || n.ticks%uint64(n.opts.ElectionTicks) != 0 {
		return
	}
	for _, p := range st.Peers {
		if m, ok := st.Members.Get(p.ID); p.Lost && ok {
			if m.Role == raft.Voter && !slices.Contains(n.intro.stranger, p.ID) {
				n.intro.stranger, n.intro.lostAt = append(n.intro.stranger, p.ID), n.ticks
				n.opts.Logger.Error(putBackReason(p.ID)+"; it counts for nothing until it has joined anew, which it does by itself "+
					"once the other voters are enough to decide that", "node", p.ID)
			}
			if n.hearsPutBack(p.ID) {
				n.net().SendRequest(p.ID, putBack{p.Instance, m.Role == raft.Joining && !st.MembersPending}.encode())
			}
		}
	}
}

// hearsPutBack says whether a member's program understands what the leader tells it here.
func (n *Node) hearsPutBack(id uint64) bool {
	level, _ := n.peerLevel(id)
	return level > 0
}

// takePutBack learns that this node has lost entries.
func (n *Node) takePutBack(from uint64, payload []byte) error {
	p, err := parsePutBack(payload)
	if err != nil || from != n.core.SoftState().Leader || p.instance != n.Instance() {
		return err
	}
	n.intro.doubted = n.ticks + uint64(3*n.opts.ElectionTicks) // it is told again before that
	n.refuse(putBackReason(n.opts.NodeID))
	if !p.renew || !n.knowsItsPlace() {
		return nil
	}
	err = n.amend(func(id *identity.Record) {
		id.Instance = identity.DrawInstance(n.draw)
	})
	if err != nil {
		n.opts.Logger.Error("the new instance of this node could not be written; it is tried again", "error", err)
		return nil
	}
	n.fail(ErrPutBack)
	return nil
}

// knowsItsPlace says whether this node has applied that it is on its way to a new vote. Only then does it ask for its place
// when it is opened as another, of whom the leader takes no answer, so that it would never learn of it. It is told again until
// it knows.
func (n *Node) knowsItsPlace() bool {
	st := n.core.Status()
	m, ok := st.Members.Get(n.opts.NodeID)
	return ok && m.Role == raft.Joining && st.Applied >= st.MembersIndex
}

// withoutLost is the next membership on the way of a member that has lost entries: without its vote, if the others can decide
// that, and on its way to a new one. That is one change, which the next leader ends if this one does not. It waits until all
// who count as being there have been heard since: what took this member down may have taken others, and a change that they
// cannot decide would keep the next leader from helping.
func (n *Node) withoutLost(st *raft.Status) raft.Membership {
	if n.intro.lostAt == 0 || n.ticks < n.intro.lostAt+uint64(2*n.opts.ElectionTicks) {
		return st.Members
	}
	for _, p := range st.Peers {
		at := slices.IndexFunc(st.Members.Members, func(m raft.Member) bool { return m.ID == p.ID })
		if !p.Lost || at < 0 || !n.hearsPutBack(p.ID) {
			continue
		}
		if st.Members.Members[at].Role == raft.Voter && othersDecide(st) {
			return membership.WithRole(st.Members, at, raft.Joining)
		}
	}
	return st.Members
}

// othersDecide says whether those who are there and have lost nothing are a majority of the voters.
func othersDecide(st *raft.Status) bool {
	there := map[uint64]bool{st.ID: true}
	for _, p := range st.Peers {
		there[p.ID] = p.Active && !p.Lost
	}
	return st.Members.Tally(there) == raft.VoteWon
}

// takePlace asks the leader for the place of a member that is on its way to a vote, which the membership gives to other data: to
// what this node was before it was put back.
func (n *Node) takePlace(leader uint64, m raft.Member) {
	c := newJoin(nodeapi.JoinRequest{NodeID: m.ID, Instance: n.Instance(), RaftAddr: n.opts.RaftAddr, HTTPAddr: n.opts.HTTPAddr})
	c.Life, c.Keyed = n.forwards.life, true // no client has asked for it
	n.net().SendRequest(leader, c.Encode(n.levelOf(leader, n.status.Load().Members)))
}
