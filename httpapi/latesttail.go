package httpapi

import (
	"bytes"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file implements the optional fields of a newest-version proof. They let a client verify a
// current value in one request. Strict verifiers reject unknown fields, so each is sent only on
// request.

func (h proofHandler) canRecordTree() bool {
	r, ok := h.backend.(TreeRecorder)
	return ok && r.CanRecordTree()
}

const (
	// shortTail is the longest tail that is preferred to a new tree. Proofs with a tail therefore
	// add at most one tree record to the ledger per shortTail entries.
	shortTail = 64
	// longTail is the longest tail that is sent at all.
	longTail = 2048
	// proofValueBytes is the size of the smallest value that is too large to send with a proof.
	proofValueBytes = 32 << 10
)

// latestExtras holds the optional fields that a request asks for.
type latestExtras struct {
	tail, value bool
	since       uint64 // the size to prove consistency with; 0 for none
}

func parseLatestExtras(q *query) (x latestExtras, err error) {
	if x.tail, err = q.getBool("tail"); err != nil {
		return x, err
	}
	if x.value, err = q.getBool("value"); err != nil {
		return x, err
	}
	x.since, _, err = q.getUint("since")
	return x, err
}

// proveWithTail returns a proof with a tail, which holds the unsorted entries up to the proof's
// checkpoint. It returns nil if no such proof can be sent to the caller. If the tail is too long,
// it first asks the node to sort the entries, unless opts.Lagging is set.
func (h proofHandler) proveWithTail(c *call, key []byte, opts ledger.LatestOptions) (*ledger.LatestProof, error) {
	opts.MaxTail = longTail
	if opts.Lagging || h.canRecordTree() {
		opts.MaxTail = shortTail
	}
	size := h.backend.NextSeq()
	p, err := h.tryTail(c, key, opts)
	if p != nil || err != nil || opts.Lagging {
		return p, err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := h.backend.Provable(wait, key, append(bytes.Clone(key), 0), size); err != nil {
		return nil, err
	}
	opts.MaxTail = longTail
	return h.tryTail(c, key, opts)
}

// tryTail is like proveWithTail, but uses only the current segments and trees.
func (h proofHandler) tryTail(c *call, key []byte, opts ledger.LatestOptions) (*ledger.LatestProof, error) {
	p, err := h.backend.ProveLatest(key, opts, c.read.checkpointFor)
	switch {
	case errors.Is(err, ledger.ErrLongTail), errors.Is(err, ledger.ErrUnrecorded):
		return nil, nil
	case err != nil:
		return nil, err
	case p.Tail != nil && c.auth.hasPrefixes() && slices.ContainsFunc(p.Tail.Records, c.auth.isForeignRecord):
		return nil, nil
	}
	return p, nil
}

// isForeignRecord reports whether a record is a version of a key outside the caller's prefixes.
func (az *authorization) isForeignRecord(record []byte) bool {
	r, err := tlog.ParseRecord(record)
	return err != nil || r.Op != tlog.OpSegment && (!az.principal.Covers(r.Key) || az.isIndexKey(r.Key))
}

// appendExtras appends the optional fields of p, each preceded by a comma.
func (h proofHandler) appendExtras(dst []byte, c *call, x latestExtras, p *ledger.LatestProof) (_ []byte, err error) {
	if t := p.Tail; t != nil {
		dst = jsonenc.AppendArray(append(dst, `,"tail":{"records":`...), t.Records, jsonenc.AppendBase64)
		dst = jsonenc.AppendHashes(append(dst, `,"first_proof":`...), t.FirstProof)
		dst = jsonenc.AppendHashes(append(dst, `,"last_proof":`...), t.LastProof)
		dst = append(dst, '}')
	}
	if size := p.Checkpoint.Size; x.since > 0 && x.since != size {
		var proof []merkle.Hash
		if _, _, proof, err = h.backend.Consistency(min(x.since, size), max(x.since, size)); err != nil {
			return dst, err
		}
		dst = jsonenc.AppendHashes(append(dst, `,"consistency":`...), proof)
	}
	if e := p.Newest; x.value && e != nil {
		return appendProvenValue(dst, c, e)
	}
	return dst, nil
}

// appendProvenValue appends e's value if it can be sent with a proof, and describes its subject.
func appendProvenValue(dst []byte, c *call, e *ledger.Entry) ([]byte, error) {
	value, withValue := e.Value, hasSmallValue(e) && c.auth.canReadValues()
	if c.subjects.applies(e) {
		read := c.subjects.describe
		if withValue {
			read = c.subjects.decrypt
		}
		v, err := read(e)
		if err != nil {
			return nil, err
		}
		v.missing = nil // the proof is valid without the value, and a read of the value reports the key
		dst, value, withValue = v.appendFields(dst, withValue), v.Value, v.isDecrypted()
	}
	if withValue {
		dst = jsonenc.AppendBase64(append(dst, `,"data":`...), value)
	}
	return dst, nil
}

// hasSmallValue reports whether e is a put whose value is loaded and can be sent with a proof.
func hasSmallValue(e *ledger.Entry) bool {
	return e.Op == tlog.OpPut && e.ValueSize < proofValueBytes && uint64(len(e.Value)) == e.ValueSize
}
