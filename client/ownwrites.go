package client

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/tlog"
)

// maxOwnWrites limits the receipts, and the writes of unknown outcome, that a client remembers.
const maxOwnWrites = 4096

// ownWrites is what a client with verifier keys knows about the ledger from its own writes. Most
// receipts have no proof, so this knowledge only ever makes the client reject more responses.
type ownWrites struct {
	mu sync.Mutex
	// The knowledge applies to a ledger with one of these origins, during one era of the history.
	// A failover or a restore changes the origin, and may reassign seqs.
	origins []string
	era     uint64

	principal string                    // the proven name of Options.Key; empty if it is not known
	size      uint64                    // one more than the greatest seq in a receipt
	bySeq     recentMap[uint64, string] // the idempotency key of each receipt
	byKey     recentMap[string, uint64] // the greatest seq of each written key
	unsettled recentMap[string, uint64] // for generated idempotency keys: the size known at first
}

// A recentMap keeps at least the last maxOwnWrites/2 keys that were set, and at most maxOwnWrites.
type recentMap[K comparable, V any] struct{ newer, older map[K]V }

func (m *recentMap[K, V]) get(key K) (v V, ok bool) {
	if v, ok = m.newer[key]; !ok {
		v, ok = m.older[key]
	}
	return v, ok
}

func (m *recentMap[K, V]) set(key K, v V) {
	if m.newer == nil || len(m.newer) >= maxOwnWrites/2 {
		m.newer, m.older = make(map[K]V), m.newer
	}
	m.newer[key] = v
}

func (m *recentMap[K, V]) delete(key K) {
	delete(m.newer, key)
	delete(m.older, key)
}

// withOwnWrites calls f with the client's own writes, after discarding those of a former ledger.
func (c *Client) withOwnWrites(f func(*ownWrites)) {
	w := &c.own
	w.mu.Lock()
	defer w.mu.Unlock()
	pin, era := c.history.currentPin()
	if w.era != era || pin.Origin != "" && !slices.Contains(w.origins, pin.Origin) {
		w.era, w.origins, w.principal, w.size = era, nil, "", 0
		w.bySeq, w.byKey, w.unsettled = recentMap[uint64, string]{}, recentMap[string, uint64]{}, recentMap[string, uint64]{}
	}
	if pin.Origin != "" {
		w.origins = append(w.origins[:0], pin.Origin)
	} else if w.origins == nil {
		for _, verifier := range c.Verifiers() {
			origin, _, _ := strings.Cut(verifier, "+")
			w.origins = append(w.origins, origin)
		}
	}
	f(w)
}

// ownSize returns the number of entries that exist according to the client's own receipts.
func (c *Client) ownSize() (size uint64) {
	c.withOwnWrites(func(w *ownWrites) { size = w.size })
	return size
}

// knownSize returns the number of entries that the client knows to exist, from checkpoints and from
// its own receipts.
func (c *Client) knownSize() uint64 { return max(c.ownSize(), c.Pin().Size) }

// An ownVersion is the seq of the client's last write of a key.
type ownVersion struct {
	seq    uint64
	exists bool
}

func (c *Client) ownVersion(key string) (v ownVersion) {
	c.withOwnWrites(func(w *ownWrites) { v.seq, v.exists = w.byKey.get(key) })
	return v
}

// checkNotLost returns an error if selected, the result of a read that began after the write,
// precedes the write. The receipt was then forged, and the write dropped.
func (v ownVersion) checkNotLost(sel Selector, selected *tlog.Record) error {
	admitted := sel == Selector{} || sel.before() > v.seq
	if v.exists && admitted && (selected == nil || selected.Seq < v.seq) {
		return invalidProof("record", "the response omits entry %d, for which this client has a receipt", v.seq)
	}
	return nil
}

// coveringOwnWrites calls prove with the number of entries that a proof must cover: asOf, or more
// if the client has a receipt beyond its pin. prove must cover the pin in any case.
func (c *Client) coveringOwnWrites(ctx context.Context, asOf uint64, prove func(atLeast uint64) error) error {
	known := c.knownSize()
	if known <= max(asOf, c.Pin().Size) {
		return prove(asOf)
	}
	err := prove(known)
	if !IsCode(err, CodeBadRequest) || Refused(err) {
		return err
	}
	// The ledger has fewer entries. That is legitimate only after a failover.
	if _, err := c.Checkpoint(ctx); err != nil {
		return err
	}
	if c.knownSize() < known {
		return prove(asOf)
	}
	return err
}
