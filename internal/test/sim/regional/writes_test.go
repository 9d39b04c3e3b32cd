package regional

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A write is one request of a client: a put or a batch, with an idempotency key. Its values start
// with its number.
type write struct {
	cmd     ledger.Command
	ackedBy *process // nil if it was never acknowledged
	ackedAt time.Duration
	// excusedAt is when the operator was told that the ledger lacks the write: scribe reconcile
	// reported it without appending it, or all disks were lost before it was published. It is zero
	// if that never happened, or if the write was repeated and acknowledged since.
	excusedAt time.Duration
}

// workload writes through random machines, on every side of a partition, and checks the receipts.
type workload struct {
	w      *world
	writes []*write
	// uncertain holds the writes whose client has no response. It repeats them at some later time.
	uncertain []*write
	stopped   bool

	ledgerID string
	clusters []string                 // in the order of their first acknowledgement
	firstAck map[string]time.Duration // by cluster
	lastAck  map[string]time.Duration // by cluster, the start of its last acknowledged write
	// fencedAt holds, for each cluster that a recovery has ended, when its members must know of that.
	fencedAt map[string]time.Duration
	leaves   map[entryID]merkle.Hash
}

type entryID struct {
	cluster string
	seq     uint64
}

const (
	writePause   = 500 * time.Millisecond // the maximum between two writes
	writeTimeout = 2 * time.Second
)

func startWorkload(w *world, ledgerID string) *workload {
	l := &workload{w: w, ledgerID: ledgerID, firstAck: map[string]time.Duration{}, lastAck: map[string]time.Duration{},
		fencedAt: map[string]time.Duration{}, leaves: map[entryID]merkle.Hash{}}
	var next func()
	next = func() {
		if p := pick(w.rand, w.running(nil)); p != nil && !l.stopped {
			l.send(p, l.drawWrite())
		}
		w.runAfter(w.upTo(writePause), next)
	}
	next()
	return l
}

// drawWrite returns a new write or an uncertain one.
func (l *workload) drawWrite() *write {
	r := l.w.rand
	if x := pick(r, l.uncertain); x != nil && r.IntN(4) == 0 {
		l.uncertain = slices.DeleteFunc(l.uncertain, func(y *write) bool { return y == x })
		return x
	}
	return l.newWrite()
}

func (l *workload) newWrite() *write {
	number := len(l.writes)
	x := &write{cmd: ledger.Command{IdempotencyKey: fmt.Sprint("write-", number)}}
	x.cmd.RequestHash = sha256.Sum256([]byte(x.cmd.IdempotencyKey))
	for part := range 1 + l.w.rand.IntN(3)/2 {
		x.cmd.Ops = append(x.cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "key/%d/%d", part, l.w.rand.IntN(12)),
			Value: fmt.Appendf(nil, "%-200d", number)})
	}
	l.writes = append(l.writes, x)
	return x
}

// writeOf returns the write that a value belongs to, or nil.
func (l *workload) writeOf(value []byte) *write {
	if number, err := strconv.Atoi(string(bytes.TrimRight(value, " "))); err == nil {
		return l.writes[number]
	}
	return nil
}

// send sends a write to a machine. One response in four is lost on its way to the client.
func (l *workload) send(p *process, x *write) {
	w, running, began, cmd := l.w, p.Node, l.w.now, x.cmd
	pending := p.Driver().Begin(&cmd, w.clock().Add(writeTimeout))
	p.woken = true
	var poll func()
	poll = func() {
		receipt, err, done := pending.Outcome()
		if !done && p.Node == running {
			w.runAfter(w.step, poll)
			return
		}
		if done && err == nil {
			if x.ackedBy, x.ackedAt = p, w.now; began > x.excusedAt {
				x.excusedAt = 0
			}
			l.checkReceipt(p, running, receipt, began)
		}
		if !done || err != nil || w.rand.IntN(4) == 0 {
			l.uncertain = append(l.uncertain, x)
		}
	}
	poll()
}

// checkReceipt checks that there is one writable history. Only a recovery, or a failover without a lease,
// lets a former cluster acknowledge a write that started after its successor's first acknowledgement.
func (l *workload) checkReceipt(p *process, n *node.Node, r ledger.Receipt, began time.Duration) {
	w, cluster := l.w, n.ClusterID()
	if _, known := l.firstAck[cluster]; !known {
		l.clusters, l.firstAck[cluster] = append(l.clusters, cluster), w.now
		if id := n.Status().LedgerID; id != l.ledgerID {
			w.failf("%v acknowledges a write in ledger %s, but the ledger is %s", p, id, l.ledgerID)
		}
	}
	if p.isCopy {
		w.failf("%v acknowledges a write, but it is a copy", p)
	}
	id := entryID{cluster, r.FirstSeq}
	if leaf, known := l.leaves[id]; known && leaf != r.LeafHash {
		w.failf("cluster %.8s has acknowledged two different entries with seq %d", cluster, r.FirstSeq)
	}
	l.leaves[id], l.lastAck[cluster] = r.LeafHash, max(l.lastAck[cluster], began)
	if fencedAt, isRecovered := l.fencedAt[cluster]; isRecovered {
		if began > fencedAt {
			w.failf("%v acknowledges a write in cluster %.8s, although it could know of the recovery since %v", p, cluster, fencedAt)
		}
		return
	}
	if newest := l.clusters[len(l.clusters)-1]; w.lease > 0 && newest != cluster && began > l.firstAck[newest] {
		w.failf("%v acknowledges a write in cluster %.8s, although cluster %.8s has accepted writes since %v", p, cluster, newest, l.firstAck[newest])
	}
}

// readWrites reads a machine's whole ledger, and returns the seq of each write. Every write must be in
// it at most once and with all its parts.
func (l *workload) readWrites(p *process) map[*write]uint64 {
	it, err := p.Ledger().Entries(ledger.EntriesOptions{})
	l.w.must(err)
	defer it.Close()
	parts, seqs := map[*write]int{}, map[*write]uint64{}
	for it.Next() {
		if e := it.Entry(); bytes.HasPrefix(e.Key, []byte("key/")) && e.Op == tlog.OpPut {
			x := l.writeOf(e.Value)
			parts[x], seqs[x] = parts[x]+1, e.Seq
		}
	}
	if it.Err() != nil {
		l.w.must(fmt.Errorf("%v cannot read its ledger: %w", p, it.Err()))
	}
	for number, x := range l.writes {
		if n := parts[x]; n != 0 && n != len(x.cmd.Ops) {
			l.w.must(fmt.Errorf("write %d has %d parts, but %v has %d entries of it", number, len(x.cmd.Ops), p, n))
		}
	}
	return seqs
}

// checkLedger is like readWrites, for a machine that has all that its cluster has committed. An
// acknowledged write that it lacks must have been reported.
func (l *workload) checkLedger(p *process) map[*write]uint64 {
	seqs := l.readWrites(p)
	for number, x := range l.writes {
		if _, has := seqs[x]; !has && x.ackedBy != nil && x.excusedAt == 0 {
			l.w.must(fmt.Errorf("write %d, acknowledged by %v at %v, is missing on %v and was not reported", number, x.ackedBy, x.ackedAt, p))
		}
	}
	return seqs
}
