package node

import (
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// A leaderStatus is the leader's view of the members. Encoding:
//
//	kind u8 = 8 · term u64 · last index u64 · leader's disk is low u8
//	count u32 · members (id u64 · match u64 · active u8 · disk is low u8)
//	key table revision u64 (0 if unprotected)
//	compaction limit u64 · diskSpeed of the leader and of each member
type leaderStatus struct {
	from        uint64
	term        uint64
	last        uint64
	disk        memberDisk        // the leader's
	members     []raft.PeerStatus // only ID, Match and Active; a rolled-back member is not active
	memberDisks []memberDisk      // parallel to members
	keyRevision uint64            // the revision of the leader's access.Table
	// compactionLimit is for the compactions that an operator requests from a follower.
	compactionLimit uint64
}

const leaderStatusMemberBytes = 8 + 8 + 1 + 1

func (ls *leaderStatus) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestLeaderStatus)}, ls.term)
	b = wire.AppendBool(binary.BigEndian.AppendUint64(b, ls.last), ls.disk.isLow)
	b = binary.BigEndian.AppendUint32(b, uint32(len(ls.members)))
	for i, m := range ls.members {
		b = binary.BigEndian.AppendUint64(b, m.ID)
		b = wire.AppendBool(binary.BigEndian.AppendUint64(b, m.Match), m.Active && !m.Lost)
		b = wire.AppendBool(b, ls.memberDisks[i].isLow)
	}
	b = binary.BigEndian.AppendUint64(b, ls.keyRevision)
	b = binary.BigEndian.AppendUint64(b, ls.compactionLimit)
	b = ls.disk.append(b)
	for _, disk := range ls.memberDisks {
		b = disk.append(b)
	}
	return b
}

func parseLeaderStatus(b []byte) (*leaderStatus, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	ls := &leaderStatus{term: r.BE64(), last: r.BE64(), disk: memberDisk{isLow: r.Bool()}}
	ls.members = make([]raft.PeerStatus, r.Items(leaderStatusMemberBytes, raft.MaxMembers))
	ls.memberDisks = make([]memberDisk, len(ls.members))
	for i := range ls.members {
		ls.members[i] = raft.PeerStatus{ID: r.BE64(), Match: r.BE64(), Active: r.Bool()}
		ls.memberDisks[i].isLow = r.Bool()
	}
	// A leader below the floor still reaches this node, and omits the remaining fields.
	if r.Left() > 0 {
		ls.keyRevision = r.BE64()
	}
	ls.compactionLimit = math.MaxUint64
	if r.Left() > 0 {
		ls.compactionLimit = r.BE64()
		ls.disk.diskSpeed = readDiskSpeed(&r)
		for i := range ls.memberDisks {
			ls.memberDisks[i].diskSpeed = readDiskSpeed(&r)
		}
	}
	r.FailIf(kind != requestLeaderStatus)
	return ls, r.end(requestLeaderStatus)
}

// leaderStatusExchange shares the leader's view of the members with the followers, about once per
// election timeout, so that any node can report it. A follower also learns from it whether it has the
// newest access keys (see authState), and how large a compaction may be.
//
// broadcast and handleStatus run on the raft loop. Any goroutine may call the other methods.
type leaderStatusExchange struct {
	opts        *Options
	ledger      *ledger.Ledger
	status      *atomic.Pointer[raft.Status]
	space       *diskSpace
	syncs       *syncTimer
	net         *peerNetwork
	raft        *raftState
	memberDisks *memberDisks
	auth        *authState

	latest atomic.Pointer[leaderStatus] // the last status received, or nil; set by the raft loop
}

// broadcast sends the leader's status to the other members if enough time has passed since the last
// broadcast.
func (e *leaderStatusExchange) broadcast() {
	st := e.status.Load()
	if st.Role != raft.Leader || len(st.Peers) == 0 || e.raft.ticks%uint64(e.opts.ElectionTicks) != 0 {
		return
	}
	ls := leaderStatus{term: st.Term, last: st.Last, disk: e.diskOf(st.ID), keyRevision: e.ledger.Access().Revision(),
		members: st.Peers[:min(len(st.Peers), raft.MaxMembers)], compactionLimit: e.memberDisks.compactionLimit}
	for _, m := range ls.members {
		ls.memberDisks = append(ls.memberDisks, e.diskOf(m.ID))
	}
	for _, p := range ls.members {
		e.net.SendRequest(p.ID, ls.encode())
	}
}

// handleStatus stores a status from the current leader.
func (e *leaderStatusExchange) handleStatus(from uint64, payload []byte) error {
	ls, err := parseLeaderStatus(payload)
	if err != nil {
		return err
	}
	if known := e.raft.core.SoftState(); known.Leader == from && known.Term == ls.term && known.Role != raft.Leader {
		ls.from = from
		e.latest.Store(ls)
		e.auth.recordLeaderRevision(ls.keyRevision)
		e.ledger.SetCompactionLimit(min(ls.compactionLimit, e.space.compactionBytes()), false)
	}
	return nil
}

// peerStatus returns this node's best knowledge of the members' progress, and the index that their
// lag is measured against.
func (e *leaderStatusExchange) peerStatus(st *raft.Status) (peers []raft.PeerStatus, last uint64) {
	if st.Role == raft.Leader {
		return st.Peers, st.Last
	}
	if ls := e.latest.Load(); ls != nil && ls.from == st.Leader && ls.term == st.Term {
		return append([]raft.PeerStatus{{ID: ls.from, Match: ls.last, Active: true}}, ls.members...), ls.last
	}
	if st.Leader != 0 {
		peers = append(peers, raft.PeerStatus{ID: st.Leader, Match: st.Commit, Active: true})
	}
	return peers, st.Commit
}

// diskOf returns what is known about a member's disk, or the zero value.
func (e *leaderStatusExchange) diskOf(id uint64) memberDisk {
	if id == e.opts.NodeID {
		return memberDisk{e.space.low.Load(), e.syncs.speed()}
	}
	st := e.status.Load()
	if others := e.memberDisks.others.Load(); st.Role == raft.Leader && others != nil {
		return (*others)[id]
	}
	ls := e.latest.Load()
	if ls == nil || ls.from != st.Leader || ls.term != st.Term {
		return memberDisk{}
	}
	if id == ls.from {
		return ls.disk
	}
	i := slices.IndexFunc(ls.members, func(p raft.PeerStatus) bool { return p.ID == id })
	if i < 0 {
		return memberDisk{}
	}
	return ls.memberDisks[i]
}
