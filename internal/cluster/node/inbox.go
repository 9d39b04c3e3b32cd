package node

import (
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// frameOverhead is the memory that a queued frame uses in addition to its payload.
const frameOverhead = 256

// A frame is a Raft message or a request from a peer.
type frame struct {
	message raft.Message // kind 0 means that the frame holds a request
	from    uint64
	request []byte
	bytes   int64 // the size charged against the inbox limit
}

// An inbox queues proposals, reads, membership changes and peer messages for the raft loop, which
// drains the whole queue as one batch. An inbox is safe for concurrent use. After adding an item,
// the caller must wake the raft loop.
type inbox struct {
	wakeup chan struct{} // capacity 1; signals input, progress or a change of the ledger

	mu         sync.Mutex
	batch      inboxBatch // guarded by mu
	frameBytes int64      // guarded by mu

	progress progress
}

// An inboxBatch is the content of an inbox. Each list is in arrival order.
type inboxBatch struct {
	proposals    []*proposal
	reads        []*readRequest
	changes      []*confChange
	frames       []frame
	connected    bool     // the network was replaced
	broken       []uint64 // peers whose connection broke
	transferring []uint64 // peers with a large transfer that is making progress
}

// progress is the work that the log writer and the apply loop have completed since the raft loop's
// last turn.
type progress struct {
	mu          sync.Mutex // guards the other fields
	persisted   uint64
	applied     uint64
	maintenance []ledger.MaintenanceKey // the maintenance commands that were applied
}

func (m *inboxBatch) isEmpty() bool {
	return len(m.proposals)+len(m.reads)+len(m.changes)+len(m.frames)+len(m.broken)+len(m.transferring) == 0 && !m.connected
}

// clear empties m but keeps its memory.
func (m *inboxBatch) clear() {
	clear(m.proposals)
	clear(m.reads)
	clear(m.changes)
	clear(m.frames)
	*m = inboxBatch{proposals: m.proposals[:0], reads: m.reads[:0], changes: m.changes[:0], frames: m.frames[:0],
		broken: m.broken[:0], transferring: m.transferring[:0]}
}

// wake wakes the raft loop.
func (b *inbox) wake() { signal(b.wakeup) }

// swap exchanges the content of the inbox with m, which must be empty.
func (b *inbox) swap(m *inboxBatch) {
	b.mu.Lock()
	b.batch, *m = *m, b.batch
	b.frameBytes = 0
	b.mu.Unlock()
}

func (b *inbox) addProposals(proposals ...*proposal) {
	b.mu.Lock()
	b.batch.proposals = append(b.batch.proposals, proposals...)
	b.mu.Unlock()
}

func (b *inbox) addRead(r *readRequest) {
	b.mu.Lock()
	b.batch.reads = append(b.batch.reads, r)
	b.mu.Unlock()
}

// addChange queues c and reports whether there was capacity for it.
func (b *inbox) addChange(c *confChange) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.batch.changes) >= maxChanges {
		return false
	}
	b.batch.changes = append(b.batch.changes, c)
	return true
}

// addFrame queues f and reports whether there was capacity for it. An empty inbox accepts a frame
// of any size.
func (b *inbox) addFrame(f frame, maxFrames int, maxBytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := len(b.batch.frames); n > 0 && (n >= maxFrames || b.frameBytes+f.bytes > maxBytes) {
		return false
	}
	b.batch.frames = append(b.batch.frames, f)
	b.frameBytes += f.bytes
	return true
}

func (b *inbox) noteReconnected() {
	b.mu.Lock()
	b.batch.connected = true
	b.mu.Unlock()
}

func (b *inbox) noteBroken(peer uint64) { b.addPeer(&b.batch.broken, peer) }

func (b *inbox) noteTransferring(peer uint64) { b.addPeer(&b.batch.transferring, peer) }

// addPeer adds peer to one of the batch's peer lists. It skips duplicates, so the list never
// exceeds the number of peers.
func (b *inbox) addPeer(list *[]uint64, peer uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(*list, peer) {
		*list = append(*list, peer)
	}
}

// reportProgress records progress of the log writer or the apply loop, and wakes the raft loop.
func (b *inbox) reportProgress(persisted, applied uint64, maintenance []ledger.MaintenanceKey) {
	p := &b.progress
	p.mu.Lock()
	p.persisted = max(p.persisted, persisted)
	p.applied = max(p.applied, applied)
	p.maintenance = append(p.maintenance, maintenance...)
	p.mu.Unlock()
	b.wake()
}

// takeProgress returns and resets the recorded progress.
func (b *inbox) takeProgress() (done raft.Progress, maintenance []ledger.MaintenanceKey) {
	p := &b.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	done, maintenance = raft.Progress{Persisted: p.persisted, Applied: p.applied}, p.maintenance
	p.persisted, p.applied, p.maintenance = 0, 0, nil
	return done, maintenance
}
