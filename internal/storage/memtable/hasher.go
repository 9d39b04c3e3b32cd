package memtable

import (
	"crypto/sha256"
	"sync"

	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// HashRun is how many entries another goroutine is asked to hash at a time: far more work than to hand them over. Batches
	// with fewer entries are hashed by the writer.
	HashRun = 64
	// hashAhead bounds how many runs wait for it. The writer hashes what is beyond.
	hashAhead = 1024
)

// hasher computes the hashes of a table's entries while the writer goes on to add more. A helping goroutine lives between the
// first full run of a batch and finish.
type hasher struct {
	handed uint32 // entries below are hashed, or the helper has them
	skip   bool   // SkipHashes
	runs   chan hashable
	helper sync.WaitGroup
}

// hashable is a run of entries by their numbers, [from, to).
type hashable struct{ from, to uint32 }

// offer hands the entries added last to the helper, once they fill a run.
func (h *hasher) offer(t *Table) {
	if t.versions.n < h.handed+HashRun || h.skip {
		return
	}
	if h.runs == nil {
		runs := make(chan hashable, hashAhead)
		h.helper.Go(func() { t.hashRuns(runs) })
		h.runs = runs
	}
	run := hashable{h.handed, t.versions.n}
	select {
	case h.runs <- run:
	default:
		t.hash(run)
	}
	h.handed = run.to
}

// finish returns when all entries are hashed. The writer does its share of what is left.
func (h *hasher) finish(t *Table) {
	if h.skip {
		return
	}
	if h.runs != nil {
		close(h.runs)
		t.hashRuns(h.runs)
	}
	t.hash(hashable{h.handed, t.versions.n})
	h.handed = t.versions.n
	if h.runs != nil {
		h.helper.Wait()
		h.runs = nil
	}
}

func (t *Table) hashRuns(runs <-chan hashable) {
	for r := range runs {
		t.hash(r)
	}
}

// hash computes what the trees commit to: the hash of each value, and the leaf hash over each record. It may run beside the
// writer, and in several places at once, on entries of which readers see nothing yet.
func (t *Table) hash(run hashable) {
	var r tlog.Record
	for number := run.from; number < run.to; number++ {
		value, _ := t.Load(Ref(number+1), &r)
		r.ValueHash = sha256.Sum256(value)
		v := t.versions.at(number)
		v.valueHash, v.leaf = r.ValueHash, r.LeafHash()
	}
}
