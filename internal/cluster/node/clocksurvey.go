package node

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// clockLogInterval is the minimum time between two log messages about clocks.
const clockLogInterval = 10 * time.Second

// A clockMessage is a request for a member's wall clock, or the response. A response echoes
// incarnation and sentAt. Encoding:
//
//	kind u8 = 20 · is response u8 · incarnation u64 · sent at u64 · wall i64
type clockMessage struct {
	isResponse  bool
	incarnation uint64        // of the requester
	sentAt      time.Duration // on the requester's monotonic clock
	wall        int64         // microseconds since the epoch; 0 in a request
}

func (m clockMessage) encode() []byte {
	b := wire.AppendBool([]byte{byte(requestClock)}, m.isResponse)
	for _, v := range [...]uint64{m.incarnation, uint64(m.sentAt), uint64(m.wall)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

func parseClockMessage(b []byte) (clockMessage, error) {
	r := newRequestReader(b)
	r.FailIf(requestKind(r.U8()) != requestClock)
	m := clockMessage{isResponse: r.Bool(), incarnation: r.BE64(), sentAt: time.Duration(r.BE64()),
		wall: int64(r.BE64())}
	return m, r.end(requestClock)
}

// clockSurveyor compares the members' wall clocks and publishes the resulting cluster time to
// clusterClock. It runs on the raft loop.
type clockSurveyor struct {
	opts   *Options
	ledger *ledger.Ledger
	status *atomic.Pointer[raft.Status]
	net    *peerNetwork
	raft   *raftState
	clock  *clusterClock
	health *health

	// Owned by the raft loop.
	survey     clock.Survey
	ledTerm    uint64      // the last term in which this node was the leader
	logged     clock.Fault // the fault that was last logged
	quietUntil instant     // no fault is logged before this time
	// minEntryTime is the earliest timestamp that this node may give an entry. It starts at the
	// epoch, because replicas do not apply an earlier time.
	minEntryTime int64
}

// pollClocks queries the members that are due for a query, and updates the verdict from the
// responses so far.
func (cs *clockSurveyor) pollClocks() {
	s, now := &cs.survey, cs.clock.reading()
	var peers []clock.Peer
	for _, m := range cs.status.Load().Members.Members {
		if m.ID != cs.opts.NodeID && !cs.health.removed.Load() {
			peers = append(peers, clock.Peer{ID: m.ID, Voter: !m.Role.IsNonVoting()})
		}
	}
	s.SetPeers(peers)
	cs.markSuspect(now)
	s.Poll(now, cs.raft.soft.Leader != 0, func(id uint64) bool {
		return cs.net.SendRequest(id, clockMessage{incarnation: cs.raft.incarnation, sentAt: now.Elapsed}.encode())
	})
	cs.updateVerdict(now)
}

// markSuspect starts waiting for the other members' clocks if the local clock has jumped or this
// node has just become the leader. It reports whether it did.
func (cs *clockSurveyor) markSuspect(now clock.Reading) bool {
	known := cs.raft.core.SoftState()
	elected := known.Role == raft.Leader && known.Term != cs.ledTerm
	if elected {
		cs.ledTerm = known.Term
		cs.survey.MarkSuspect(now)
	}
	return cs.survey.Observe(now) || elected
}

func (cs *clockSurveyor) updateVerdict(now clock.Reading) {
	cs.clock.verdict.Store(new(cs.survey.Verdict(now, cs.ledger.Time())))
}

// handleMessage responds to a clock request or records a response.
func (cs *clockSurveyor) handleMessage(from uint64, payload []byte) error {
	m, err := parseClockMessage(payload)
	if err != nil {
		return err
	}
	switch now := cs.clock.reading(); {
	case !m.isResponse:
		m.isResponse, m.wall = true, now.Wall.UnixMicro()
		cs.net.SendRequest(from, m.encode())
		cs.survey.NoteQueryFrom(from)
	case m.incarnation == cs.raft.incarnation:
		cs.survey.AddSample(from, m.sentAt, time.UnixMicro(m.wall), now)
		cs.updateVerdict(now)
	}
	return nil
}

// entryTime returns the timestamp, in microseconds, for entries proposed now. ok is false while the
// node is waiting for the other members' clocks.
func (cs *clockSurveyor) entryTime() (micros int64, ok bool) {
	now := cs.clock.reading()
	if cs.markSuspect(now) {
		cs.pollClocks()
	}
	micros = max(cs.minEntryTime, cs.clock.verdict.Load().Time(now).UnixMicro())
	return micros, cs.survey.Settled(now, cs.ledger.Time())
}

// stampAfter makes every later result of entryTime exceed micros, even if the clock is set back.
func (cs *clockSurveyor) stampAfter(micros int64) {
	cs.minEntryTime = max(cs.minEntryTime, micros+1)
}

// logFaults logs when a clock fault starts, changes or ends.
func (cs *clockSurveyor) logFaults(now instant) {
	report := cs.clock.report()
	if report.Fault() == cs.logged || now < cs.quietUntil {
		return
	}
	cs.logged, cs.quietUntil = report.Fault(), now+instant(clockLogInterval)
	if cs.logged == clock.None {
		cs.opts.Logger.Info("clocks agree with the ledger's time again")
		return
	}
	cs.opts.Logger.Warn("clock fault detected", "problem", report.Warning())
}
