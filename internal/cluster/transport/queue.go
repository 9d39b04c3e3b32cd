package transport

import (
	"sync"

	"github.com/scribe-ledger/scribe/raft"
)

// A dropReason is the metric label for a frame that was not sent.
type dropReason uint8

const (
	dropNone   dropReason = iota
	dropPeer              // there is no such peer
	dropFull              // the queue is full
	dropDown              // the peer cannot be reached
	dropLarge             // the frame is too large
	dropBroken            // the connection broke during the write; part of the frame may have arrived
	dropClosed            // the transport or the peer was closed
	dropPlain             // a secret, without a mutual TLS connection

	dropReasons
)

func (r dropReason) String() string {
	return [...]string{"none", "no_peer", "full", "down", "too_large", "broken", "closed", "plain"}[r]
}

// An item is a queued frame: a message or a payload, depending on kind.
type item struct {
	kind    kind
	size    int // bytes charged against the queue's limit
	message raft.Message
	payload []byte
}

// A queue holds the frames for one peer and class in FIFO order. Any goroutine may push, and the
// sender takes.
type queue struct {
	maxFrames, maxBytes int
	ready               chan struct{} // signaled when a frame is pushed

	mu           sync.Mutex
	items        []item // valid from head on
	head         int
	bytes        int // size of the queued frames and of those taken but not done
	frames       int
	rejectReason dropReason // why pushes are rejected, or dropNone
}

func newQueue(frames, bytes int) *queue {
	return &queue{maxFrames: frames, maxBytes: bytes, ready: make(chan struct{}, 1)}
}

// push adds a frame to the queue. If the frame cannot be queued, push returns the reason.
func (q *queue) push(it item) dropReason {
	q.mu.Lock()
	switch {
	case q.rejectReason != dropNone:
		defer q.mu.Unlock()
		return q.rejectReason
	case q.frames > 0 && (q.frames >= q.maxFrames || it.size > q.maxBytes-q.bytes):
		q.mu.Unlock()
		return dropFull
	}
	q.items = append(q.items, it)
	q.frames++
	q.bytes += it.size
	q.mu.Unlock()
	select {
	case q.ready <- struct{}{}:
	default:
	}
	return dropNone
}

// takeBatch appends the oldest frames to dst until they total at least bytes. They count against
// the limits until they are passed to done.
func (q *queue) takeBatch(dst []item, bytes int) []item {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.head < len(q.items) && bytes > 0 {
		it := &q.items[q.head]
		bytes -= it.size
		dst = append(dst, *it)
		*it = item{}
		q.head++
	}
	switch {
	case q.head == len(q.items):
		q.items, q.head = q.items[:0], 0
	case q.head > 1024 && q.head > len(q.items)/2:
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	return dst
}

// done releases the capacity of frames returned by takeBatch.
func (q *queue) done(items []item) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.frames -= len(items)
	for i := range items {
		q.bytes -= items[i].size
	}
}

// open accepts frames again.
func (q *queue) open() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.rejectReason != dropClosed {
		q.rejectReason = dropNone
	}
}

// rejectAll discards the queued frames, returns their number, and rejects further pushes with the
// given reason.
func (q *queue) rejectAll(why dropReason) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.rejectReason != dropClosed {
		q.rejectReason = why
	}
	n := len(q.items) - q.head
	for _, it := range q.items[q.head:] {
		q.bytes -= it.size
	}
	q.frames -= n
	q.items, q.head = nil, 0
	return n
}

func (q *queue) load() (frames, bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.frames, q.bytes
}
