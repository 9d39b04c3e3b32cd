package forward

import "time"

const (
	maxBatchLines = 500
	maxBatchBytes = 1 << 20
	// batchWait is how long a batch waits for more lines. Each batch costs a request and a sync of the
	// position file, so single lines would take most of the time from the watch.
	batchWait = 20 * time.Millisecond
	// batchesBeforeGrowth is the number of accepted batches after which a lowered limit is doubled.
	// A receiver's passing rejection would otherwise slow the forwarder until its restart.
	batchesBeforeGrowth = 100
)

// A batcher divides the lines of successive feeds into batches.
type batcher struct {
	feed     *feed
	pending  []line // taken from the feed, but not yet accepted
	maxBytes int    // of a batch with several lines
	accepted int    // batches since maxBytes has changed
	isolated string // the position of a line that always gets a batch of its own
}

func newBatcher(isolated string) *batcher {
	return &batcher{maxBytes: maxBatchBytes, isolated: isolated}
}

// restart drops the pending lines, and takes the next ones from f. It keeps the limit, so that the
// search for a rejected line continues.
func (b *batcher) restart(f *feed) { b.feed, b.pending = f, nil }

// next waits for a line, and returns a batch of the oldest lines that have not been accepted. It
// returns nil once the feed has ended and all its lines have been accepted.
func (b *batcher) next() []line {
	if len(b.pending) == 0 {
		first, isOpen := <-b.feed.lines
		if !isOpen {
			return nil
		}
		b.pending = append(b.pending, first)
	}
	b.fill()

	// The first line is always sent, even if it exceeds the limit, because no line may be skipped.
	count, size := 1, b.pending[0].size
	for _, l := range b.pending[1:] {
		hasIsolated := l.position == b.isolated || b.pending[0].position == b.isolated
		if hasIsolated || size+l.size > b.maxBytes {
			break
		}
		size += l.size
		count++
	}
	return b.pending[:count]
}

// fill takes lines from the feed until they suffice for a batch, or batchWait has passed.
func (b *batcher) fill() {
	deadline := time.NewTimer(batchWait)
	defer deadline.Stop()

	size := sizeOf(b.pending)
	for len(b.pending) < maxBatchLines && size < b.maxBytes {
		select {
		case l, isOpen := <-b.feed.lines:
			if !isOpen {
				return
			}
			b.pending = append(b.pending, l)
			size += l.size
		case <-deadline.C:
			return
		}
	}
}

// accept removes the batch that next has returned.
func (b *batcher) accept(batch []line) {
	b.feed.release(batch)

	kept := copy(b.pending, b.pending[len(batch):])
	clear(b.pending[kept:])
	b.pending = b.pending[:kept]

	b.accepted++
	if b.accepted == batchesBeforeGrowth {
		b.maxBytes = min(2*b.maxBytes, maxBatchBytes)
		b.accepted = 0
	}
}

// isEmpty reports whether no line waits for the receiver.
func (b *batcher) isEmpty() bool { return len(b.pending) == 0 && len(b.feed.lines) == 0 }

// halve limits the next batches to half the size of one that the receiver has rejected.
func (b *batcher) halve(batch []line) {
	b.maxBytes = sizeOf(batch) / 2
	b.accepted = 0
}

// resetLimit undoes all calls of halve.
func (b *batcher) resetLimit() { b.maxBytes = maxBatchBytes }

func sizeOf(lines []line) (size int) {
	for _, l := range lines {
		size += l.size
	}
	return size
}
