package client

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// maxOwnWrites limits the receipts, and the writes of unknown outcome, that a client remembers.
const maxOwnWrites = 4096

// ownWrites is what a client with verifier keys knows about the ledger from its own writes. Most
// receipts have no proof, so this knowledge only ever makes the client reject more responses.
type ownWrites struct {
	history   *history
	verifiers func() []string // returns the verifier keys that are currently trusted
	hasKey    bool            // Options.Key is set

	mu sync.Mutex // guards the fields below
	// The knowledge applies to a ledger with one of these origins, until the pin is replaced.
	// A failover or a restore changes the origin, and may reassign seqs.
	origins []string
	resets  uint64

	principal string                    // the proven name of Options.Key; empty if it is not known
	size      uint64                    // one more than the greatest seq in a receipt
	newest    time.Time                 // the latest time in a receipt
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

// locked calls f with own.mu held, after discarding the writes to a former ledger.
func (own *ownWrites) locked(f func()) {
	var verifiers []string
	if own.history.pinned().Origin == "" {
		verifiers = own.verifiers() // It calls Options.Now, which must not run under the lock.
	}

	own.mu.Lock()
	defer own.mu.Unlock()
	pin, _ := own.history.currentPin()
	if resets := own.history.resets.Load(); own.resets != resets || (pin.Origin != "" && !slices.Contains(own.origins, pin.Origin)) {
		own.resets, own.origins, own.principal, own.size, own.newest = resets, nil, "", 0, time.Time{}
		own.bySeq, own.byKey, own.unsettled = recentMap[uint64, string]{}, recentMap[string, uint64]{}, recentMap[string, uint64]{}
	}
	if pin.Origin != "" {
		own.origins = append(own.origins[:0], pin.Origin)
	} else if own.origins == nil {
		for _, verifier := range verifiers {
			origin, _, _ := strings.Cut(verifier, "+")
			own.origins = append(own.origins, origin)
		}
	}
	f()
}

// receiptSize returns the number of entries that exist according to the client's own receipts.
func (own *ownWrites) receiptSize() (size uint64) {
	own.locked(func() { size = own.size })
	return size
}

// receiptTime returns the latest time in the client's own receipts, in microseconds.
func (own *ownWrites) receiptTime() (micros int64) {
	own.locked(func() { micros = own.newest.UnixMicro() })
	return micros
}

// knownSize returns the number of entries that the client knows to exist, from checkpoints and from
// its own receipts.
func (own *ownWrites) knownSize() uint64 {
	size := own.receiptSize()
	pin, _ := own.history.currentPin()
	return max(size, pin.Size)
}

// An ownVersion is the seq of the client's last write of a key.
type ownVersion struct {
	seq    uint64
	exists bool
}

// versionOf returns the client's last write of key, if it remembers one.
func (own *ownWrites) versionOf(key string) (v ownVersion) {
	own.locked(func() { v.seq, v.exists = own.byKey.get(key) })
	return v
}

// checkNotLost returns an error if a read that began after the write v has selected a version older
// than v. In that case, the server has forged the receipt and dropped the write.
func (v ownVersion) checkNotLost(sel Selector, selected *tlog.Record) error {
	admitted := sel == Selector{} || sel.before() > v.seq
	if v.exists && admitted && (selected == nil || selected.Seq < v.seq) {
		return invalidProof("record", "the response omits entry %d, for which this client has a receipt", v.seq)
	}
	return nil
}

// A pendingWrite is what a client with verifier keys knew before it first sent a write.
type pendingWrite struct {
	idempotencyKey string
	known          uint64 // the ledger had at least this many entries
	// mayRepeat indicates that the caller chose the idempotency key. Another client may then have
	// sent the write before, in which case the ledger returns that old receipt.
	mayRepeat bool
	resets    uint64 // of the history in which known holds
}

// sizeBefore returns how many entries are known to precede a write. An accepted loss voids that.
func (own *ownWrites) sizeBefore(w pendingWrite) uint64 {
	if own.hasLostHistoryOf(w) {
		return 0
	}
	return w.known
}

// hasLostHistoryOf reports whether the pin was replaced after a write began.
func (own *ownWrites) hasLostHistoryOf(w pendingWrite) bool {
	return w.resets != own.history.resets.Load()
}

// beginWrite must be called before a write is sent. callersKey indicates that the caller supplied
// the idempotency key.
func (own *ownWrites) beginWrite(idempotencyKey string, callersKey bool) pendingWrite {
	w := pendingWrite{idempotencyKey: idempotencyKey, mayRepeat: callersKey, resets: own.history.resets.Load()}
	w.known = own.knownSize()
	own.locked(func() {
		if known, ok := own.unsettled.get(idempotencyKey); ok { // from an OutcomeUnknownError
			w.known, w.mayRepeat = known, false
		}
	})
	return w
}

// claimSeq records that the receipt of w names the seq first, unless that contradicts what the
// client knows. It reports whether the entry was known to exist before w was sent.
func (own *ownWrites) claimSeq(w pendingWrite, first uint64) (repeated bool, err error) {
	repeated = first < own.sizeBefore(w)
	own.locked(func() {
		switch other, seen := own.bySeq.get(first); {
		case seen && other != w.idempotencyKey:
			err = invalidProof("record", "entry %d is the receipt of another write", first)
		case repeated && !seen && !w.mayRepeat:
			err = invalidProof("record", "receipt names entry %d, but the ledger had %d entries before the write", first, w.known)
		default:
			own.bySeq.set(first, w.idempotencyKey)
		}
	})
	return repeated, err
}

// hasReceipt reports whether the client remembers a receipt that names the seq first.
func (own *ownWrites) hasReceipt(first uint64) (ok bool) {
	own.locked(func() { _, ok = own.bySeq.get(first) })
	return ok
}

// forgetReceipt undoes claimSeq for a receipt whose proof has failed, because its seq may belong to
// a later write.
func (own *ownWrites) forgetReceipt(first uint64, repeated bool) {
	if !repeated {
		own.locked(func() { own.bySeq.delete(first) })
	}
}

// recordWrite remembers that ops were appended, starting at seq first.
func (own *ownWrites) recordWrite(ops []requestedOp, first uint64, at time.Time) {
	own.locked(func() {
		own.size = max(own.size, first+uint64(len(ops)))
		if at.After(own.newest) {
			own.newest = at
		}
		for i := range ops {
			key, seq := string(ops[i].record.Key), first+uint64(i)
			if earlier, _ := own.byKey.get(key); seq >= earlier {
				own.byKey.set(key, seq)
			}
		}
	})
}

// unknownOutcome wraps the error of a write that may have been applied, and remembers what the
// client knew, so that a retry with the same idempotency key is held to the same standard.
func (own *ownWrites) unknownOutcome(w pendingWrite, err error) error {
	if !w.mayRepeat {
		own.locked(func() { own.unsettled.set(w.idempotencyKey, own.sizeBefore(w)) })
	}
	if errors.As(err, new(*OutcomeUnknownError)) {
		return err
	}
	return &OutcomeUnknownError{IdempotencyKey: w.idempotencyKey, Err: err}
}

// provenPrincipal returns the name of Options.Key, or "" if no receipt has proven it.
func (own *ownWrites) provenPrincipal() (name string) {
	own.locked(func() { name = own.principal })
	return name
}

// checkPrincipal checks that a receipt names the principal of Options.Key, if the client has
// learned it. If proven is set, the client learns it from this receipt.
func (own *ownWrites) checkPrincipal(name string, proven bool) (err error) {
	own.locked(func() {
		if own.principal != "" && own.principal != name {
			err = invalidProof("record", "the entry was written by %q, but the access key is %q", name, own.principal)
		} else if proven && own.hasKey {
			own.principal = name
		}
	})
	return err
}
