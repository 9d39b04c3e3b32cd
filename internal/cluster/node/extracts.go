package node

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// maxWaitingExtracts limits the extract records of one write.
	maxWaitingExtracts = 2000
	extractTimeout     = 10 * time.Second
)

// RecordExtract implements prove.ExtractRecorder. Concurrent calls share a write and its pads.
func (n *Node) RecordExtract(ctx context.Context, x *stateproof.Extract, pads int) (uint64, error) {
	rand.Read(x.Nonce[:])
	group, i := n.extractRecorder.join(x.Key(), pads)
	if group == nil {
		return 0, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many proofs are waiting to be recorded; try again"}
	}
	select {
	case <-group.done:
		return group.firstSeq + uint64(i), group.err
	case <-ctx.Done():
		return 0, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "timed out recording a proof"}
	}
}

// extractRecorder appends extract records, with one write in flight. It is safe for concurrent use.
type extractRecorder struct {
	ledger    *ledger.Ledger
	submitter *submitter

	mu   sync.Mutex
	next *extractGroup // accepts more records; may be nil; guarded by mu
	last *extractGroup // was written last, or is in flight; may be nil; guarded by mu
}

// An extractGroup is the records of one write.
type extractGroup struct {
	keys [][]byte
	pads int

	done     chan struct{}
	firstSeq uint64 // valid once done is closed, like err
	err      error
}

// join adds a record to the next write, and returns its position there. It returns nil if that is full.
func (r *extractRecorder) join(key []byte, pads int) (*extractGroup, int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &extractGroup{done: make(chan struct{})}
		go r.writeNext(r.last)
	}
	g := r.next
	if len(g.keys) == maxWaitingExtracts {
		return nil, 0
	}
	g.keys, g.pads = append(g.keys, key), max(g.pads, pads)
	return g, len(g.keys) - 1
}

// writeNext writes the next group. The node does not wait for it, because it only submits a write, as a
// client does.
func (r *extractRecorder) writeNext(after *extractGroup) {
	if after != nil {
		<-after.done
	}
	r.mu.Lock()
	g := r.next
	r.next, r.last = nil, g
	r.mu.Unlock()
	defer close(g.done)
	ctx, cancel := context.WithTimeout(context.Background(), extractTimeout)
	defer cancel()
	keys := appendPads(append(appendPads(nil, g.pads), g.keys...), g.pads)
	receipt, err := r.submitter.submitFresh(ctx, func() (*proposal, error) {
		data, rows, err := r.ledger.EncodeCommitments(keys, r.ledger.NextSeq())
		return &proposal{data: data, rows: rows, done: make(chan outcome, 1)}, err
	})
	if err == nil && r.ledger.NextSeq() < receipt.FirstSeq+receipt.Count {
		err = r.submitter.barrier(ctx)
	}
	if u, ok := err.(*nodeapi.Unavailable); ok && u.Reason == nodeapi.OutcomeUnknown { // the caller only reads
		err = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "cannot record a proof: " + u.Detail}
	}
	g.firstSeq, g.err = receipt.FirstSeq+uint64(g.pads), err
}

func appendPads(keys [][]byte, n int) [][]byte {
	for range n {
		var nonce [16]byte
		rand.Read(nonce[:])
		keys = append(keys, base64.RawURLEncoding.AppendEncode([]byte(stateproof.ExtractPrefix+"."), nonce[:]))
	}
	return keys
}
