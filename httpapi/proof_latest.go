package httpapi

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// awaitProvable waits until proofs for the keys in [start, end) meet the consistency that q
// requests. It returns the minimum number of entries that the proofs must cover. pinned is the size
// that an earlier page covered, or 0.
func (h proofHandler) awaitProvable(c *call, q *query, start, end []byte, pinned uint64) (size uint64, err error) {
	if size, err = h.awaitProofRead(c, q, pinned); err != nil {
		return 0, err
	}
	if pinned > 0 {
		end = start // later entries are irrelevant
	}
	return size, h.sortForProof(c, q, start, end, size)
}

// awaitProofRead waits until reads meet the consistency that q requests. Its result and the pinned
// argument have the same meaning as in awaitProvable.
func (h proofHandler) awaitProofRead(c *call, q *query, pinned uint64) (size uint64, err error) {
	if size, _, err = q.getUint("as_of"); err != nil {
		return 0, err
	}
	if err := c.read.awaitConsistency(q); err != nil {
		return 0, err
	}
	if n := h.backend.Reads.NextSeq(); max(size, pinned) > n {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return 0, err
		}
		if pinned > n {
			return 0, position.ErrAhead
		}
		return 0, badRequest("as_of must not exceed the size of the ledger, which is " + strconv.FormatUint(n, 10))
	}
	return max(size, pinned), c.read.awaitSignedIfEmpty()
}

// isLagging reports whether a proof of size entries is served from what this node already has,
// without contacting the leader.
func (rs *readState) isLagging(q *query, size uint64) bool {
	return (rs.localOnly || rs.acceptsAnyExtent(q)) && size == 0
}

// sortForProof waits until proofs cover the first size entries and the keys in [start, end).
func (h proofHandler) sortForProof(c *call, q *query, start, end []byte, size uint64) error {
	if c.read.isLagging(q, size) {
		return nil
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	return h.backend.Replica.Provable(wait, start, end, size)
}

// proofError returns a 503 problem if err means that a proof is unavailable or covers too few
// entries.
func proofError(err error) error {
	if errors.Is(err, ledger.ErrUnrecorded) || errors.Is(err, merkle.ErrRange) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err,
			detail: "cannot build the proof: this node has not yet received the required segment records; retry"}
	}
	return err
}

// segmentProofBytes estimates the memory that one segment adds to a latest-version proof: three
// records with their paths, and their encoding.
const segmentProofBytes = 8 << 10

// proveLatest serves /v1/proof/latest/<key>.
func (h proofHandler) proveLatest(c *call) error {
	key, q, sel, err := parseProofRequest(c)
	if err != nil {
		return err
	}
	if sel.Kind != ledger.Newest {
		return badRequest("this route proves only the newest version; use /verify/<key> for other versions")
	}
	extras, err := parseLatestExtras(&q)
	if err != nil {
		return err
	}
	size, err := h.awaitProofRead(c, &q, 0)
	if err != nil {
		return err
	}
	if extras.since > h.backend.Reads.NextSeq() {
		extras.since = 0 // the client finds out why when it asks for a consistency proof
	}
	var p *prove.LatestProof
	err = c.readReserved(len(h.backend.Reads.Manifest().Segments)*segmentProofBytes, func() (err error) {
		p, err = h.buildLatestProof(c, &q, key, size, extras)
		return err
	})
	if err != nil {
		return proofError(err)
	}
	if err := c.auth.checkLeaves(p); err != nil {
		return proofError(err)
	}
	if c.resp.out, err = h.appendExtras(appendLatestProof(c.resp.out[:0], key, p), c, extras, p); err != nil {
		return err
	}
	c.resp.out = append(c.resp.out, "}\n"...)
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// buildLatestProof returns a proof for key that covers at least size entries.
func (h proofHandler) buildLatestProof(c *call, q *query, key []byte, size uint64, x latestExtras) (*prove.LatestProof, error) {
	opts := prove.LatestOptions{Lagging: c.read.isLagging(q, size)}
	if !opts.Lagging {
		opts.MinCheckpoint = max(size, x.since)
	}
	if x.tail {
		if p, err := h.proveWithTail(c, key, opts); p != nil || err != nil {
			return p, err
		}
	}
	if err := h.sortForProof(c, q, key, append(bytes.Clone(key), 0), size); err != nil {
		return nil, err
	}
	p, err := h.backend.Proofs.ProveLatest(key, opts, c.read.checkpointFor)
	if errors.Is(err, ledger.ErrUnrecorded) && c.read.acceptsAnyExtent(q) {
		p = &prove.LatestProof{}
		p.Checkpoint, err = c.read.awaitCheckpoint(0)
	}
	if err != nil {
		return p, err
	}
	if p.AsOf < size {
		return p, merkle.ErrRange
	}
	return p, nil
}

// appendLatestProof appends the required fields of p, and leaves the object open.
func appendLatestProof(dst []byte, key []byte, p *prove.LatestProof) []byte {
	dst = append(dst, '{')
	dst = jsonenc.AppendBytesField(dst, "key", key)
	dst = append(dst, `,"as_of":`...)
	dst = strconv.AppendUint(dst, p.AsOf, 10)
	dst = append(dst, `,"found":`...)
	dst = strconv.AppendBool(dst, p.Newest != nil && p.Newest.Op == tlog.OpPut)
	if p.Newest != nil {
		dst = append(dst, `,"seq":`...)
		dst = strconv.AppendUint(dst, p.Newest.Seq, 10)
	}
	dst = append(dst, `,"checkpoint":`...)
	dst = jsonenc.AppendString(dst, p.Checkpoint.Note)
	dst = append(dst, `,"segments":[`...)
	for i := range p.Segments {
		s := &p.Segments[i]
		dst = appendSegmentEntry(dst, i, &s.SegmentInclusion)
		dst = append(dst, `,"leaves":[`...)
		for j := range s.Leaves {
			leaf := &s.Leaves[j]
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, `{"ordinal":`...)
			dst = strconv.AppendUint(dst, leaf.Ordinal, 10)
			dst = append(dst, `,"record":`...)
			dst = jsonenc.AppendBase64(dst, leaf.Record)
			dst = append(dst, `,"proof":`...)
			dst = jsonenc.AppendHashes(dst, leaf.Inclusion)
			dst = append(dst, '}')
		}
		dst = append(dst, "]}"...)
	}
	return append(dst, ']')
}

// appendSegmentEntry opens the i-th segment of a proof and appends the entry that records the
// segment.
func appendSegmentEntry(dst []byte, i int, s *prove.SegmentInclusion) []byte {
	if i > 0 {
		dst = append(dst, ',')
	}
	dst = appendIncluded(append(dst, `{"entry":`...), s.Record, s.Seq, s.Inclusion)
	return jsonenc.AppendBase64(append(dst, `,"value":`...), s.Descriptor)
}

// appendIncluded appends a record with its inclusion proof in the ledger tree.
func appendIncluded(dst, record []byte, seq uint64, proof []merkle.Hash) []byte {
	dst = jsonenc.AppendBase64(append(dst, `{"record":`...), record)
	dst = strconv.AppendUint(append(dst, `,"index":`...), seq, 10)
	return append(jsonenc.AppendHashes(append(dst, `,"proof":`...), proof), '}')
}

// The rest implements the optional fields of a newest-version proof. They let a client verify a
// current value in one request. Strict verifiers reject unknown fields, so each is sent only on
// request.

func (h proofHandler) canRecordTree() bool {
	return h.backend.Member != nil && h.backend.Member.Signer.CanRecordTree()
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
func (h proofHandler) proveWithTail(c *call, key []byte, opts prove.LatestOptions) (*prove.LatestProof, error) {
	opts.MaxTail = longTail
	if opts.Lagging || h.canRecordTree() {
		opts.MaxTail = shortTail
	}
	size := h.backend.Reads.NextSeq()
	p, err := h.tryTail(c, key, opts)
	if p != nil || err != nil || opts.Lagging {
		return p, err
	}
	wait, cancel := c.req.waitContext()
	defer cancel()
	if err := h.backend.Replica.Provable(wait, key, append(bytes.Clone(key), 0), size); err != nil {
		return nil, err
	}
	opts.MaxTail = longTail
	return h.tryTail(c, key, opts)
}

// tryTail is like proveWithTail, but uses only the current segments and trees.
func (h proofHandler) tryTail(c *call, key []byte, opts prove.LatestOptions) (*prove.LatestProof, error) {
	p, err := h.backend.Proofs.ProveLatest(key, opts, c.read.checkpointFor)
	switch {
	case errors.Is(err, prove.ErrLongTail), errors.Is(err, ledger.ErrUnrecorded):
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
	return err != nil || (r.Op != tlog.OpSegment && (!az.principal.Covers(r.Key) || az.isIndexKey(r.Key)))
}

// appendExtras appends the optional fields of p, each preceded by a comma.
func (h proofHandler) appendExtras(dst []byte, c *call, x latestExtras, p *prove.LatestProof) (_ []byte, err error) {
	if t := p.Tail; t != nil {
		dst = jsonenc.AppendArray(append(dst, `,"tail":{"records":`...), t.Records, jsonenc.AppendBase64)
		dst = jsonenc.AppendHashes(append(dst, `,"first_proof":`...), t.FirstProof)
		dst = jsonenc.AppendHashes(append(dst, `,"last_proof":`...), t.LastProof)
		dst = append(dst, '}')
	}
	if size := p.Checkpoint.Size; x.since > 0 && x.since != size {
		proof, err := consistencyBetween(h.backend.Tree, x.since, size)
		if err != nil {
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
		if errors.Is(err, errMayNotDecrypt) {
			// The proof is valid without the value, and a read of the value reports the rejection.
			withValue = false
			v, err = c.subjects.describe(e)
		}
		if err != nil {
			return nil, err
		}
		v.missing = nil // the proof is valid without the value, and a read of the value reports the key
		dst, value, withValue = v.appendFields(dst, withValue), v.Value, v.isDecrypted()
	}
	if withValue {
		c.noteSent(e)
		dst = jsonenc.AppendBase64(append(dst, `,"data":`...), value)
	}
	return dst, nil
}

// hasSmallValue reports whether e is a put whose value is loaded and can be sent with a proof.
func hasSmallValue(e *ledger.Entry) bool {
	return e.Op == tlog.OpPut && e.ValueSize < proofValueBytes && uint64(len(e.Value)) == e.ValueSize
}
