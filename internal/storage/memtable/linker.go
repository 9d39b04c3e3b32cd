package memtable

import "sync"

const (
	// linkRun is the default of Options.LinkRun: so many that sorting them pays, and more than a batch has on a node that
	// keeps up.
	linkRun = 16 << 10
	// linkAhead bounds how many runs wait for it. Then the writer waits.
	linkAhead = 16
)

// linker gives new keys their places in order while the writer goes on to add more. A helping goroutine lives between the first
// full run of a batch and wait; there is one in very long batches only, as after a restart. It alone changes the order then.
type linker struct {
	run    int // how many keys are handed over at a time
	runs   chan []freshKey
	helper sync.WaitGroup
}

// offer hands the new keys to the helper, once they fill a run.
func (k *linker) offer(t *Table) {
	if len(t.fresh) < k.run {
		return
	}
	if k.runs == nil {
		runs := make(chan []freshKey, linkAhead)
		k.helper.Go(func() {
			for fresh := range runs {
				t.order.link(fresh, &t.data)
			}
		})
		k.runs = runs
	}
	k.runs <- t.fresh
	t.fresh = make([]freshKey, 0, len(t.fresh))
}

// finish leaves the last keys to the helper, or links them where there is none. All are linked when wait returns.
func (k *linker) finish(t *Table) {
	if k.runs == nil {
		t.order.link(t.fresh, &t.data)
		t.fresh = t.fresh[:0]
		return
	}
	k.runs <- t.fresh
	close(k.runs)
	t.fresh = nil
}

func (k *linker) wait() {
	if k.runs != nil {
		k.helper.Wait()
		k.runs = nil
	}
}
