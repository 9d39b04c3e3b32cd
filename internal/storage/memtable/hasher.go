package memtable

import (
	"crypto/sha256"
	"sync"

	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// HashRun is the number of entries dispatched to the helper goroutine at a time, enough to far
	// outweigh the dispatch cost. The writer hashes smaller batches itself.
	HashRun = 64
	// hashAhead limits the runs queued for the helper. The writer hashes any excess.
	hashAhead = 1024
)

// A hasher computes entry hashes while the writer continues to add. Its helper goroutine starts
// once a batch has HashRun entries, and exits before finish returns.
type hasher struct {
	dispatched uint32 // entries below this number are hashed or dispatched
	skip       bool   // SkipHashes
	runs       chan entryRange
	helper     sync.WaitGroup
}

// An entryRange is a range of entry numbers, [from, to).
type entryRange struct{ from, to uint32 }

// maybeDispatch sends the latest entries to the helper once they fill a run.
func (h *hasher) maybeDispatch(t *Table) {
	if t.versions.n < h.dispatched+HashRun || h.skip {
		return
	}
	if h.runs == nil {
		runs := make(chan entryRange, hashAhead)
		h.helper.Go(func() { t.hashRuns(runs) })
		h.runs = runs
	}
	run := entryRange{h.dispatched, t.versions.n}
	select {
	case h.runs <- run:
	default:
		t.hashRange(run)
	}
	h.dispatched = run.to
}

// finish returns once all entries are hashed. The writer helps with the remaining work.
func (h *hasher) finish(t *Table) {
	if h.skip {
		return
	}
	if h.runs != nil {
		close(h.runs)
		t.hashRuns(h.runs)
	}
	t.hashRange(entryRange{h.dispatched, t.versions.n})
	h.dispatched = t.versions.n
	if h.runs != nil {
		h.helper.Wait()
		h.runs = nil
	}
}

func (t *Table) hashRuns(runs <-chan entryRange) {
	for r := range runs {
		t.hashRange(r)
	}
}

// hashRange computes the value hash and leaf hash of each entry in run, none of which may be
// published. It may run concurrently with the writer and with other calls.
func (t *Table) hashRange(run entryRange) {
	var r tlog.Record
	for number := run.from; number < run.to; number++ {
		value, _ := t.Load(Ref(number+1), &r)
		r.ValueHash = sha256.Sum256(value)
		v := t.versions.at(number)
		v.valueHash, v.leaf = r.ValueHash, r.LeafHash()
	}
}
