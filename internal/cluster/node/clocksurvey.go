package node

import (
	"encoding/binary"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// levelClocks is the least level of a program that may answer for its clock. Some of that level drop the question.
	levelClocks = 3
	// clockLogPause is the least time between two lines of the log about clocks.
	clockLogPause = 10 * time.Second
)

// clockMessage asks a member for its wall clock, or answers. An answer repeats life and asked. Encoding:
//
//	kind u8 = 20 · is an answer u8 · life u64 · asked u64 · wall i64
type clockMessage struct {
	answer bool
	life   uint64        // of the process that asks
	asked  time.Duration // when, by the monotonic clock of that process
	wall   int64         // microseconds since the epoch; 0 in a question
}

func (m clockMessage) encode() []byte {
	b := wire.AppendBool([]byte{byte(requestClock)}, m.answer)
	for _, v := range [...]uint64{m.life, uint64(m.asked), uint64(m.wall)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

func parseClockMessage(b []byte) (clockMessage, error) {
	r := newReader(b)
	r.FailIf(requestKind(r.U8()) != requestClock)
	m := clockMessage{answer: r.Bool(), life: r.BE64(), asked: time.Duration(r.BE64()), wall: int64(r.BE64())}
	return m, r.end(requestClock)
}

// surveyClocks asks the members whose turn it is, and judges by the answers so far. For the raft loop, like all in this file.
func (n *Node) surveyClocks() {
	s, now := &n.time.survey, n.reading()
	var peers []clock.Peer
	for _, m := range n.status.Load().Members.Members {
		level, heard := n.peerLevel(m.ID)
		if m.ID != n.opts.NodeID && (!heard || level >= levelClocks) && !n.removed.Load() {
			peers = append(peers, clock.Peer{ID: m.ID, Voter: !m.Role.Learns()})
		}
	}
	s.SetPeers(peers)
	n.doubtClock(now)
	s.Ask(now, n.soft.Leader != 0, func(id uint64) bool {
		return n.net().SendRequest(id, clockMessage{life: n.forwards.life, asked: now.Elapsed}.encode())
	})
	n.judgeClocks(now)
}

// doubtClock begins the wait for the other members' clocks if this node's has leapt, or it has begun to lead, and says so.
func (n *Node) doubtClock(now clock.Reading) bool {
	k, known := &n.time, n.core.SoftState()
	elected := known.Role == raft.Leader && known.Term != k.led
	if elected {
		k.led = known.Term
		k.survey.Doubt(now)
	}
	return k.survey.Observe(now) || elected
}

func (n *Node) judgeClocks(now clock.Reading) {
	n.time.verdict.Store(new(n.time.survey.Verdict(now, n.ledger.Time())))
}

// takeClock answers a question, or takes an answer.
func (n *Node) takeClock(from uint64, payload []byte) error {
	m, err := parseClockMessage(payload)
	if err != nil {
		return err
	}
	switch now := n.reading(); {
	case !m.answer:
		m.answer, m.wall = true, now.Wall.UnixMicro()
		n.net().SendRequest(from, m.encode())
		n.time.survey.AskedBy(from)
	case m.life == n.forwards.life:
		n.time.survey.Answer(from, m.asked, time.UnixMicro(m.wall), now)
		n.judgeClocks(now)
	}
	return nil
}

// entryTime is the time for what this node proposes now, in microseconds; false while it waits for the other members' clocks.
func (n *Node) entryTime() (micros int64, ok bool) {
	k, now := &n.time, n.reading()
	if n.doubtClock(now) {
		n.surveyClocks()
	}
	micros = max(0, k.verdict.Load().Time(now).UnixMicro()) // no replica applies a time before the epoch
	return micros, k.survey.Settled(now, n.ledger.Time())
}

// logClocks logs when trouble with the time begins, changes or ends.
func (n *Node) logClocks(now instant) {
	k, report := &n.time, n.Clock()
	if report.Trouble() == k.logged || now < k.quiet {
		return
	}
	k.logged, k.quiet = report.Trouble(), now+instant(clockLogPause)
	if k.logged == clock.None {
		n.opts.Logger.Info("clocks and the ledger's time agree again")
		return
	}
	n.opts.Logger.Warn("a clock is wrong, or was", "problem", report.Warning())
}
