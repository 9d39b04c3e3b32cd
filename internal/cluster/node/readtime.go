package node

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// A write gets its timestamp when the leader proposes it, but ReadIndex covers only committed
// writes. A read as of a past time could therefore miss a write that a later read of the same time
// finds. To prevent that, such a read takes three steps:
//
//  1. The leader closes the time: it stamps no further write at or before it, and reports the last
//     index of its log.
//  2. The reading node waits until that index is committed.
//  3. It confirms the read with ReadIndex, like any other. If the term has changed since step 1, a
//     deposed leader may have closed the time, so the read starts again.
//
// Nothing is logged, so another leader does not know the closed times, and relies on its own clock.

// BarrierAt is like Barrier, for a read as of a time in microseconds since the epoch. If that time
// is before the leader's clock, the local state then has every entry at or before it, and the leader
// adds no other.
func (n *Node) BarrierAt(ctx context.Context, micros int64) error {
	size := n.ledger.NextSeq()
	until, err := n.ledger.SeqAtTime(micros)
	hasLaterEntry := err == nil && until < size
	if hasLaterEntry {
		// Timestamps never decrease, so that entry has closed the time for every leader.
		return n.reads.barrier(ctx)
	}
	return n.reads.await(ctx, &readRequest{asOf: &readTime{micros: micros}})
}

// A readTime is the time of a read, and the progress of closing it. The raft loop owns it.
type readTime struct {
	micros int64

	requestID   uint64 // 0 until the leader is asked
	requestedAt uint64 // the tick of the last request
	closedIn    uint64 // the term of the leader that has responded, or 0
	index       uint64 // the log index that must be committed, according to that leader
}

// A closeTimeMessage asks the leader to close a time, or is its response. A response echoes the
// first three numbers. Encoding:
//
//	kind u8 = 42 · is response u8 · incarnation u64 · id u64 · time i64 · term u64 · index u64
type closeTimeMessage struct {
	isResponse  bool
	incarnation uint64 // of the requester
	id          uint64
	micros      int64
	term, index uint64 // 0 in a request
}

func (m closeTimeMessage) encode() []byte {
	b := wire.AppendBool([]byte{byte(requestCloseTime)}, m.isResponse)
	for _, v := range [...]uint64{m.incarnation, m.id, uint64(m.micros), m.term, m.index} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

func parseCloseTimeMessage(b []byte) (closeTimeMessage, error) {
	r := newRequestReader(b)
	r.FailIf(requestKind(r.U8()) != requestCloseTime)
	m := closeTimeMessage{isResponse: r.Bool(), incarnation: r.BE64(), id: r.BE64(),
		micros: int64(r.BE64()), term: r.BE64(), index: r.BE64()}
	return m, r.end(requestCloseTime)
}

// timeCloser performs steps 1 and 2, for this node's reads and as the leader for those of other
// members. It runs on the raft loop.
type timeCloser struct {
	net           *peerNetwork
	raft          *raftState
	clockSurveyor *clockSurveyor

	// Owned by the raft loop.
	lastRequestID uint64
}

// splitReads separates the reads that can request a read index now from those whose time is still
// open, and asks the leader to close those times.
func (tc *timeCloser) splitReads(reads []*readRequest) (ready, held []*readRequest) {
	hasTime := func(r *readRequest) bool { return r.asOf != nil }
	if !slices.ContainsFunc(reads, hasTime) {
		return reads, nil
	}
	status := tc.raft.core.Status()
	for _, r := range reads {
		if hasTime(r) && r.asOf.closedIn != status.Term {
			tc.requestClosing(r.asOf, &status)
		}
		if !hasTime(r) || r.asOf.isFinal(&status) {
			ready = append(ready, r)
		} else {
			held = append(held, r)
		}
	}
	return ready, held
}

// isFinal reports whether the current leader has closed the time, and its writes are committed.
func (t *readTime) isFinal(status *raft.Status) bool {
	return t.closedIn == status.Term && t.index <= status.Commit
}

// requestClosing has the current leader close t. A remote leader responds later.
func (tc *timeCloser) requestClosing(t *readTime, status *raft.Status) {
	wasJustRequested := t.requestID != 0 && t.requestedAt == tc.raft.ticks
	switch {
	case status.Leader == 0:
		// The read waits for an election, like any other.
	case status.Role == raft.Leader:
		t.closedIn, t.index = tc.closeTime(t.micros, status)
	case wasJustRequested:
		// A request or its response can be lost, but one repetition per tick is enough.
	default:
		if t.requestID == 0 {
			tc.lastRequestID++
			t.requestID = tc.lastRequestID
		}
		t.requestedAt = tc.raft.ticks
		request := closeTimeMessage{incarnation: tc.raft.incarnation, id: t.requestID, micros: t.micros}
		tc.net.SendRequest(status.Leader, request.encode())
	}
}

// closeTime closes a time on the leader. It returns the current term and the index that a read of
// that time must wait for. The term is 0 if the leader cannot decide yet.
func (tc *timeCloser) closeTime(micros int64, status *raft.Status) (term, index uint64) {
	now, isKnown := tc.clockSurveyor.entryTime()
	switch {
	case !isKnown:
		return 0, 0
	case micros >= now:
		// Closing this time would move the ledger's time ahead of the clock. The read selects the
		// newest versions instead.
		return status.Term, 0
	}
	tc.clockSurveyor.stampAfter(micros)
	return status.Term, status.Last
}

// handleMessage responds to a request, or records a response in the one of reads that it is for.
func (tc *timeCloser) handleMessage(from uint64, payload []byte, reads []*readRequest) error {
	m, err := parseCloseTimeMessage(payload)
	if err != nil {
		return err
	}
	if !m.isResponse {
		tc.respond(from, m)
		return nil
	}
	if m.incarnation != tc.raft.incarnation {
		return nil
	}
	for _, r := range reads {
		// A repeated response of one leader has a later index, which would only prolong the wait.
		if r.asOf != nil && r.asOf.requestID == m.id && r.asOf.closedIn < m.term {
			r.asOf.closedIn, r.asOf.index = m.term, m.index
		}
	}
	return nil
}

// respond closes the time of another member's read. Without a response, that member asks again.
func (tc *timeCloser) respond(to uint64, m closeTimeMessage) {
	status := tc.raft.core.Status()
	if status.Role != raft.Leader {
		return
	}
	m.term, m.index = tc.closeTime(m.micros, &status)
	if m.term == 0 {
		return
	}
	m.isResponse = true
	tc.net.SendRequest(to, m.encode())
}
