package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// recordFilters records the key filters that are ready, which make the state proof of a key smaller.
func (c *call) recordFilters() {
	if c.backend.Member != nil && !c.read.localOnly {
		c.backend.Member.Signer.RecordFilters(c.req.Context())
	}
}

// proofUnavailable returns the problem that sends a client to the JSON proofs.
func proofUnavailable(cause string) *problem {
	return &problem{status: http.StatusConflict, code: codeProofUnavailable,
		detail: "cannot build a state proof: " + cause + "; use the JSON proofs"}
}

// stateProofError returns proofUnavailable if err means that no state proof can be built now.
func stateProofError(err error) error {
	for _, cause := range []error{ledger.ErrUnrecorded, prove.ErrLongTail, prove.ErrLargeProof, merkle.ErrRange, sign.ErrNoSigner} {
		if errors.Is(err, cause) {
			return proofUnavailable(err.Error())
		}
	}
	return err
}

// readStateOptions reads the request for a state proof, and waits for the state that it requires.
func (h proofHandler) readStateOptions(c *call) (opts prove.StateProofOptions, _ error) {
	c.body.unread = true // until the body has been read
	q, err := c.req.parseQuery()
	if err != nil {
		return opts, err
	}
	if opts.Request, err = readProofRequest(c, stateproof.MediaType, stateproof.ParseRequest); err != nil {
		return opts, err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return opts, err
	}
	if n := h.backend.Reads.NextSeq(); opts.AtLeast > n {
		return opts, cmp.Or[error](c.read.checkDecided(nil, nil),
			badRequest("the minimum size of the checkpoint must not exceed the size of the ledger, which is "+strconv.FormatUint(n, 10)))
	}
	opts.Bytes, opts.Values, opts.Lagging = h.opt.MaxPageBytes/2, opts.Values && c.auth.canReadValues(), c.read.localOnly
	opts.Progress = c.proofProgress(isStateScan(&opts.Request))
	return opts, nil
}

// proofProgress returns a function that charges for the memory of a proof, and lets a scan take turns.
func (c *call) proofProgress(isScan bool) func(prove.EvidenceSize) error {
	return func(size prove.EvidenceSize) error {
		if err := c.chargeStateProof(size); err != nil {
			return err
		}
		if !isScan {
			return c.req.Request.Context().Err() // Each further key can cost a read from the store.
		}
		return c.turn.yield()
	}
}

func isStateScan(r *stateproof.Request) bool {
	return len(r.Keys) > maxPointKeys || len(r.Ranges)+len(r.Histories) > 0
}

func (c *call) chargeStateProof(size prove.EvidenceSize) error {
	return c.usage.expansion.charge(stateProofMemory(size) - c.usage.expansion.used)
}

// proveState serves POST /v1/proof/state.
func (h proofHandler) proveState(c *call) error {
	opts, err := h.readStateOptions(c)
	if err != nil {
		return err
	}
	if opts.Following, err = h.parseFollowing(c, opts.AsOf); err != nil {
		return err
	}
	if len(opts.Keys)+len(opts.Histories) > 0 {
		c.recordFilters()
	}
	if isStateScan(&opts.Request) {
		if err := c.admitScan(); err != nil {
			return err
		}
	}
	defer c.usage.expansion.release()
	if h.backend.Member != nil && opts.Following > 0 {
		h.backend.Member.Signer.CountWaitingWrites(opts.Following)
	}
	p, checkpointSize, err := h.buildWithValues(c, opts)
	if err != nil {
		return err
	}
	if !opts.Lagging && c.subjects.hasOmittedErased && c.hasStatusesAfter(checkpointSize) {
		opts.AtLeast = h.backend.Reads.NextSeq()
		p, _, err = h.buildWithValues(c, opts)
		if err != nil {
			return err
		}
	}
	if len(opts.Ranges) > 0 {
		new(listFacts).addTo(c)
	}
	return c.sendProof(stateproof.MediaType, p.Append)
}

// buildWithValues returns a completed proof, and the size of its checkpoint.
func (h proofHandler) buildWithValues(c *call, opts prove.StateProofOptions) (*prove.StateProof, uint64, error) {
	var checkpointSize uint64
	p, err := h.buildStateProof(c, opts, func(seq uint64) (sign.Signed, error) {
		signed, err := c.read.signedCheckpointFor(seq)
		checkpointSize = signed.Size
		return signed, err
	})
	if err != nil {
		return nil, 0, stateProofError(err)
	}
	return p, checkpointSize, c.completeProof(p)
}

// parseFollowing returns how many entries after the state of size asOf are requested and exist.
func (h proofHandler) parseFollowing(c *call, asOf uint64) (uint64, error) {
	q, err := c.req.parseQuery()
	if err != nil {
		return 0, err
	}
	n, _, err := q.getUint("following")
	if err != nil || n > stateproof.MaxFollowing || (n > 0 && asOf == 0) {
		return 0, badRequest("following must be a number up to " + strconv.Itoa(stateproof.MaxFollowing) + ", and requires the size of the state")
	}
	return min(n, max(h.backend.Reads.NextSeq(), asOf)-asOf), nil
}

// stateProofMemory returns the memory that a proof takes until it is encoded: the records and hashes,
// the plaintext of the values, and the encoding of both.
func stateProofMemory(size prove.EvidenceSize) int { return 2 * (size.LeafBytes + size.ValueBytes) }

func readProofRequest[Request any](c *call, mediaType string, parse func([]byte) (Request, error)) (r Request, _ error) {
	if c.req.Header.Get("Content-Type") != mediaType {
		return r, &problem{status: http.StatusUnsupportedMediaType, code: codeMediaType,
			detail: "the Content-Type of this request must be " + mediaType}
	}
	body, err := c.body.readAll(stateproof.MaxRequestBytes, stateRequestTooLarge)
	if err != nil {
		return r, err
	}
	c.body.unread = false
	if r, err = parse(body); err != nil {
		return r, badRequest(err.Error())
	}
	return r, nil
}

func stateRequestTooLarge() error {
	return &problem{status: http.StatusRequestEntityTooLarge, code: codeBatchTooLarge,
		detail: "a request for a proof can have at most " + strconv.Itoa(stateproof.MaxRequestBytes) + " bytes; ask for fewer keys"}
}

// buildStateProof builds a proof. If its tail would be too long, it first has the entries sorted.
func (h proofHandler) buildStateProof(c *call, opts prove.StateProofOptions, cover prove.Cover) (*prove.StateProof, error) {
	opts.MaxTail = longTail
	if !opts.Lagging && h.canRecordTree() {
		// A client that proves many writes already holds most of the tail.
		opts.MaxTail = min(shortTail+16*int(opts.Following), longTail)
	}
	size := h.backend.Reads.NextSeq()
	p, err := h.backend.Proofs.ProveState(opts, cover)
	if !errors.Is(err, prove.ErrLongTail) || opts.Lagging {
		return p, err
	}
	c.turn.end()
	wait, cancel := c.req.waitContext()
	defer cancel()
	none := []byte{0}
	if err := h.backend.Replica.Provable(wait, none, none, min(size, cmp.Or(opts.AsOf, size))); err != nil {
		return nil, err
	}
	opts.MaxTail = longTail
	return h.backend.Proofs.ProveState(opts, cover)
}

// signedCheckpointFor is like checkpointFor, but never selects an unsigned checkpoint, and requests no
// signature for a local read.
func (rs *readState) signedCheckpointFor(seq uint64) (sign.Signed, error) {
	switch state := rs.backend.Tree.Signing(); {
	case state == nil:
		return sign.Signed{}, sign.ErrNoSigner
	case rs.localOnly && state.Shown.Size <= seq:
		return sign.Signed{}, proofUnavailable("a stale read cannot wait for a signature")
	}
	return rs.awaitCheckpoint(seq)
}

// completeProof adds the position and the values to p.
func (c *call) completeProof(p *prove.StateProof) (err error) {
	if p.LastLeaf != (merkle.Hash{}) {
		p.Position = position.After(p.Size-1, p.LastLeaf).String()
	}
	p.Values, err = c.subjects.provenValues(p.Puts)
	if err != nil {
		return err
	}
	c.noteProofSent(p)
	return nil
}

// sendStateProof completes p and sends it.
func sendStateProof(c *call, p *prove.StateProof) error {
	if err := c.completeProof(p); err != nil {
		return err
	}
	return c.sendProof(stateproof.MediaType, p.Append)
}

func (c *call) sendProof(mediaType string, appendTo func([]byte) []byte) error {
	c.resp.out = appendTo(c.resp.out[:0])
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.head.add("Content-Type", mediaType)
	c.resp.send(http.StatusOK, c.resp.out)
	return nil
}

// provenValues returns the values of puts, except those that are erased, whose key is missing, or
// that are withheld or that the caller may not decrypt. See also decrypter.isOptional.
func (d *decrypter) provenValues(puts []ledger.Entry) ([]stateproof.Value, error) {
	values := make([]stateproof.Value, 0, len(puts))
	isStoreDown := false
	for i := range puts {
		e := &puts[i]
		if !d.applies(e) {
			values = append(values, stateproof.Value{Seq: e.Seq, Data: e.Value})
			continue
		}
		if isStoreDown && !d.isKeyHeld(e) {
			continue // Each value would wait for the store again.
		}
		if d.hasMissed && !isStoreDown {
			d.readAheadOf(puts[i:])
		}
		v, err := d.decrypt(e)
		if d.isOptional && isKeyStoreDown(err) {
			isStoreDown = true
			continue
		}
		if errors.Is(err, errMayNotDecrypt) || errors.Is(err, subject.ErrWithheld) {
			// Several reads can share this proof. Only the one that needs the value must fail, and
			// it does when it requests the value.
			continue
		}
		if err != nil {
			return nil, err
		}
		d.hasOmittedErased = d.hasOmittedErased || v.isErased
		if v.isDecrypted() {
			values = append(values, stateproof.Value{Seq: e.Seq, Subject: v.Subject, Salt: v.Salt[:], Data: v.Value})
		}
	}
	return values, nil
}

// readAheadOf is like readAhead, for entries that are in memory and are all needed.
func (d *decrypter) readAheadOf(rest []ledger.Entry) {
	var ids []erasure.KeyID
	for i := range min(len(rest), maxReadAhead) {
		if envelope, ok := erasure.ParseEnvelope(rest[i].ContentType); ok {
			ids = append(ids, envelope.Key)
		}
	}
	d.hasMissed = false
	d.prefetch(ids)
}
