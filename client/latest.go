package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A LatestClaim is the statement that a newest-version proof must prove.
type LatestClaim struct {
	Key string
	// Verifiers are the ledger's verifier keys, as returned by GET /checkpoint/key. One of them
	// must have signed the checkpoint. If Verifiers is empty, signatures are not checked, and the
	// proof is only as trustworthy as its checkpoint.
	Verifiers []string
	// AsOf is the minimum number of entries that the proof must cover. To cover a known write, use
	// its seq plus one.
	AsOf uint64
}

// Latest is the result of verifying a newest-version proof. It identifies the key's newest version
// among the ledger's first AsOf entries, and proves nothing about later entries.
type Latest struct {
	AsOf       uint64
	Newest     *tlog.Record // may be a delete; nil if the key has no version
	Checkpoint tlog.Checkpoint
	Recorded   time.Time // when the proof's newest segment was recorded; zero if it has none
	Segments   int       // number of segments in the proof

	note    string      // the signed note of Checkpoint
	content content     // of Newest; verified against its record if it has a value
	last    tlog.Record // the last entry of Checkpoint, if the proof has a tail
}

// Live reports whether the key had a value.
func (l *Latest) Live() bool { return l.Newest != nil && l.Newest.Op == tlog.OpPut }

type wireLatest struct {
	Key        *string `json:"key"`
	KeyB64     *string `json:"key_b64"`
	AsOf       *uint64 `json:"as_of"`
	Found      *bool   `json:"found"`
	Seq        *uint64 `json:"seq"`
	Checkpoint *string `json:"checkpoint"`
	Segments   []struct {
		wireRecorded
		Leaves []wireLeaf `json:"leaves"`
	} `json:"segments"`
	Tail        *wireTail  `json:"tail"`
	Data        *string    `json:"data"`
	Consistency []wireHash `json:"consistency"`
	wireSubject
}

type wireLeaf struct {
	Ordinal *uint64    `json:"ordinal"`
	Record  *string    `json:"record"`
	Proof   []wireHash `json:"proof"`
}

// CheckLatest verifies a response from /v1/proof/latest offline, using only the ledger's verifier
// keys. docs/guides/proofs.md describes what it proves. [Refused] reports true for its verification
// errors. It rejects a response to a request with the since parameter, which it cannot verify.
func CheckLatest(answer []byte, claim LatestClaim) (*Latest, error) {
	w, err := parseLatest(answer)
	if err != nil {
		return nil, err
	}
	if w.Consistency != nil {
		return nil, invalidProof("document", "unexpected field consistency")
	}
	return w.check(claim)
}

func parseLatest(answer []byte) (*wireLatest, error) {
	var w wireLatest
	if err := decodeStrict(answer, &w); err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	return &w, nil
}

// check verifies every field except Consistency.
func (w *wireLatest) check(claim LatestClaim) (*Latest, error) {
	key, hasKey, err := joinBytes(w.Key, w.KeyB64)
	switch {
	case err != nil:
		return nil, invalidProof("document", "key: %w", err)
	case !hasKey || w.Found == nil || w.Segments == nil:
		return nil, invalidProof("document", "a required field is missing: key, found or segments")
	case key != claim.Key:
		return nil, invalidProof("document", "proof is for key %.100q, want %.100q", key, claim.Key)
	}
	s, err := openSegments(w.Checkpoint, w.AsOf, claim.Verifiers)
	if err != nil {
		return nil, err
	}
	l := &Latest{AsOf: s.next, Checkpoint: s.checkpoint, Segments: len(w.Segments), note: s.note}
	if w.Tail != nil {
		if err := l.addTail(key, w.Tail); err != nil {
			return nil, err
		}
	}
	if l.AsOf < claim.AsOf {
		return nil, shortProofError(l.AsOf, claim.AsOf)
	}
	for i := range w.Segments {
		if l.Newest != nil {
			return nil, invalidProof("segment", "proof continues past the segment that contains the key")
		}
		d, err := s.verifyNext(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}
		if l.Newest, err = locateKey(key, w.Segments[i].Leaves, &d); err != nil {
			return nil, err
		}
	}
	l.Recorded = s.recorded
	switch {
	case l.Newest == nil && s.next != 0:
		return nil, invalidProof("segment", "no segment covers the entries below %d", s.next)
	case *w.Found != l.Live() || (w.Seq != nil) != (l.Newest != nil) || w.Seq != nil && *w.Seq != l.Newest.Seq:
		return nil, invalidProof("document", "the found or seq field contradicts the proof")
	case w.Data != nil || w.wireSubject != wireSubject{}:
		if err := l.addContent(w.Data, &w.wireSubject); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// locateKey verifies the position of a key among the leaves of a segment. It returns the key's
// newest version in the segment, or nil if there is none.
func locateKey(key string, leaves []wireLeaf, d *tlog.Descriptor) (newest *tlog.Record, err error) {
	if len(leaves) != 1 && len(leaves) != 2 {
		return nil, invalidProof("leaf", "found %d leaves, want 1 or 2", len(leaves))
	}
	records := make([]tlog.Record, len(leaves))
	for i, w := range leaves {
		if w.Ordinal == nil || w.Record == nil || w.Proof == nil {
			return nil, invalidProof("document", "a leaf field is missing")
		}
		var leaf merkle.Hash
		if records[i], leaf, err = parseSegmentLeaf(*w.Record, d); err != nil {
			return nil, err
		}
		proof, err := parseHashes(w.Proof)
		if err == nil {
			err = merkle.VerifyInclusion(leaf, *w.Ordinal, d.Entries, proof, d.Root)
		}
		if err != nil {
			return nil, invalidProof("leaf", "segment %s: %w", d.ID(), err)
		}
	}
	left, right := &records[0], &records[len(records)-1]
	first, last := *leaves[0].Ordinal, *leaves[len(leaves)-1].Ordinal
	switch {
	case len(leaves) == 2 && last-first != 1:
		return nil, invalidProof("leaf", "leaves %d and %d are not adjacent", first, last)
	case len(leaves) == 2 && !isBefore(left, key):
		return nil, invalidProof("leaf", "leaf %d does not precede the key", first)
	case isBefore(right, key):
		if last != d.Entries-1 || len(leaves) == 2 {
			return nil, invalidProof("leaf", "the key may be after leaf %d", last)
		}
		return nil, nil
	case len(leaves) == 1 && first != 0:
		return nil, invalidProof("leaf", "the key may be before leaf %d", first)
	case string(right.Key) != key:
		return nil, nil
	}
	return right, nil
}

// isBefore reports whether r sorts before all versions of key. Segment records sort before all
// keys.
func isBefore(r *tlog.Record, key string) bool { return r.Op == tlog.OpSegment || string(r.Key) < key }

// LatestOptions holds the optional parameters of [Client.VerifyLatest].
type LatestOptions struct {
	AsOf uint64 // as in LatestClaim
	// SealedOnly accepts a proof that covers only the segments that the server chooses, possibly
	// none. The caller must then decide whether the result's AsOf is sufficient. Use it with an
	// archive, which cannot add entries.
	SealedOnly bool
	Consistency
}

// VerifyLatest fetches and verifies the proof of a key's newest version, or of its absence, and
// accepts the proof's checkpoint as Verify does. The result covers at least the entries of the pin
// and those of the first checkpoint that the server returns. This normally takes one request.
// Options.MaxAge applies to the entries that the result covers.
func (c *Client) VerifyLatest(ctx context.Context, key string, o LatestOptions) (*Latest, error) {
	l, err := c.versions.proveLatest(ctx, key, o, false)
	if isAboutKey(err) { // Absence is a result with a proof, not an error.
		err = proofRequestError("proving the newest version", err)
	}
	return l, err
}

// proveLatest implements VerifyLatest. If withValue is set, it also asks for the value, which the
// server may omit.
func (kp *keyProver) proveLatest(ctx context.Context, key string, o LatestOptions, withValue bool) (l *Latest, err error) {
	if ctx, err = kp.c.startBoundedRead(ctx, o.Consistency); err != nil {
		return nil, err
	}
	if o.SealedOnly {
		return kp.proveLatestAsOf(ctx, key, o, withValue)
	}
	err = kp.c.coveringOwnWrites(ctx, o.AsOf, func(atLeast uint64) (err error) {
		covering := o
		covering.AsOf = atLeast
		l, err = kp.proveLatestAsOf(ctx, key, covering, withValue)
		if IsCode(err, CodeBadRequest) && o.Stale { // The node lags behind what the client has seen.
			covering.Consistency = Consistency{}
			l, err = kp.proveLatestAsOf(ctx, key, covering, withValue)
		}
		return err
	})
	return l, err
}

// proveLatestAsOf is like proveLatest, but disregards the client's own writes.
func (kp *keyProver) proveLatestAsOf(ctx context.Context, key string, o LatestOptions, withValue bool) (l *Latest, err error) {
	x, err := kp.c.extendToPin(ctx, func(atLeast uint64) (string, uint64, error) {
		if l, err = kp.fetchLatest(ctx, key, o, atLeast, withValue); err != nil {
			return "", 0, err
		}
		return l.note, l.AsOf, nil
	}, span{start: key, end: key + "\x00"}, o.AsOf, o.SealedOnly)
	if err != nil {
		return nil, err
	}
	l.AsOf, l.Checkpoint = x.asOf, x.checkpoint
	if newer := x.versionsIn(key, key+"\x00"); len(newer) > 0 {
		l.Newest, l.content = &newer[len(newer)-1], content{}
	}
	return l, nil
}

// fetchLatest fetches and verifies one proof that covers atLeast entries or more. It accepts the
// proof's checkpoint, unless the checkpoint still lacks cosignatures.
func (kp *keyProver) fetchLatest(ctx context.Context, key string, o LatestOptions, atLeast uint64, withValue bool) (*Latest, error) {
	var q query
	o.addTo(&q)
	q.addAsOf(ctx, atLeast)
	since := kp.c.Pin().Size
	if since > 0 {
		q.addUint("since", since)
	}
	if !o.SealedOnly {
		q.addUint("tail", 1)
	}
	if withValue {
		q.addUint("value", 1)
	}
	a, err := kp.c.do(ctx, &call{method: http.MethodGet, target: keyPath("/v1/proof/latest/", key) + q.String(), limit: maxProofPageBytes,
		optional: []string{"since", "tail", "value"}})
	if err != nil {
		return nil, err
	}
	w, err := parseLatest(a.body)
	if err != nil {
		return nil, err
	}
	l, err := w.check(LatestClaim{Key: key, AsOf: atLeast})
	if err != nil {
		return nil, err
	}
	if w.Consistency != nil {
		proof, err := parseHashes(w.Consistency)
		if err != nil {
			return nil, invalidProof("history", "%w", err)
		}
		ctx = withConsistencyProof(ctx, since, l.Checkpoint.Size, proof)
	}
	switch _, err := kp.c.Accept(ctx, l.note); {
	case errors.As(err, new(*UnwitnessedError)):
	case err != nil:
		return nil, err
	case w.Tail != nil:
		kp.c.records.rememberTime(&l.last)
	}
	return l, nil
}
