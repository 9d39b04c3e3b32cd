package memtable

import "sync"

const (
	// linkRun is the default for Options.LinkRun. It is large enough for sorting to pay off, and
	// larger than a batch on a node that is not lagging.
	linkRun = 16 << 10
	// linkAhead limits the runs queued for the helper. When the queue is full, the writer blocks.
	linkAhead = 16
)

// A linker inserts new keys into the tree while the writer continues to add. Its helper goroutine
// runs from the first full run of a batch until wait, and is the tree's only writer during that
// time. Only very large batches, such as after a restart, start one.
type linker struct {
	run    int // number of keys dispatched at a time
	runs   chan []freshKey
	helper sync.WaitGroup
}

// maybeDispatch sends the new keys to the helper once they fill a run.
func (k *linker) maybeDispatch(t *Table) {
	if len(t.fresh) < k.run {
		return
	}
	if k.runs == nil {
		runs := make(chan []freshKey, linkAhead)
		k.helper.Go(func() {
			for fresh := range runs {
				t.order.linkKeys(fresh, &t.data)
			}
		})
		k.runs = runs
	}
	k.runs <- t.fresh
	t.fresh = make([]freshKey, 0, len(t.fresh))
}

// finish dispatches the remaining keys, or links them itself if there is no helper. All keys are
// linked when wait returns.
func (k *linker) finish(t *Table) {
	if k.runs == nil {
		t.order.linkKeys(t.fresh, &t.data)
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
