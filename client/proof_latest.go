package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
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
	Signed     bool      // as in Proven

	note    string  // the signed note of Checkpoint
	content content // of Newest; verified against its record if it has a value
}

// Live reports whether the key had a value.
func (l *Latest) Live() bool { return l.Newest != nil && l.Newest.Op == tlog.OpPut }

// CheckLatest verifies a response from /v1/proof/latest offline, using only the ledger's verifier
// keys. [Refused] reports true for its verification errors. It rejects a response to a request with
// the since parameter, which it cannot verify. For what it proves, see
// https://github.com/scribe-ledger/scribe/blob/main/docs/reference/proofs.md.
func CheckLatest(answer []byte, claim LatestClaim) (*Latest, error) {
	l, err := verify.CheckLatest(answer, verify.LatestClaim(claim), false)
	return latestOf(l), convertError(err)
}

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
	via, err := c.checkpoints.startBoundedRead(ctx, c.direct(), o.Consistency)
	if err != nil {
		return nil, err
	}
	var l *Latest
	err = c.chooser.plan(via, readReport, atNewest).run(ctx, func(choice proofChoice) (err error) {
		if choice.proof == signedAnswer {
			l, err = c.answers.reader(via, choice).verifyLatest(ctx, key, o)
		} else {
			l, err = c.segments.proveLatest(ctx, via, key, o, false)
		}
		return err
	})
	if isAboutKey(err) { // Absence is a result with a proof, not an error.
		err = proofRequestError("proving the newest version", err)
	}
	return l, err
}

// proveLatest implements VerifyLatest. If withValue is set, it also asks for the value, which the
// server may omit.
func (sp *segmentProver) proveLatest(
	ctx context.Context, via sender, key string, o LatestOptions, withValue bool,
) (l *Latest, err error) {
	if o.SealedOnly {
		return sp.proveLatestAsOf(ctx, via, key, o, withValue)
	}
	err = sp.coveringOwnWrites(ctx, via, o.AsOf, func(atLeast uint64) (err error) {
		covering := o
		covering.AsOf = atLeast
		l, err = sp.proveLatestAsOf(ctx, via, key, covering, withValue)
		if IsCode(err, CodeBadRequest) && o.Stale { // The node lags behind what the client has seen.
			covering.Consistency = Consistency{}
			l, err = sp.proveLatestAsOf(ctx, via, key, covering, withValue)
		}
		return err
	})
	return l, err
}

// proveLatestAsOf is like proveLatest, but disregards the client's own writes.
func (sp *segmentProver) proveLatestAsOf(
	ctx context.Context, via sender, key string, o LatestOptions, withValue bool,
) (l *Latest, err error) {
	x, err := sp.extendToPin(ctx, via, func(atLeast uint64) (string, uint64, error) {
		if l, err = sp.fetchLatest(ctx, via, key, o, atLeast, withValue); err != nil {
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
func (sp *segmentProver) fetchLatest(
	ctx context.Context, via sender, key string, o LatestOptions, atLeast uint64, withValue bool,
) (*Latest, error) {
	var q query
	o.addTo(&q)
	q.addAsOf(via, atLeast)
	since := sp.checkpoints.history.pinned().Size
	if since > 0 {
		q.addUint("since", since)
	}
	if !o.SealedOnly {
		q.addUint("tail", 1)
	}
	if withValue {
		q.addUint("value", 1)
	}
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: keyPath("/v1/proof/latest/", key) + q.String(),
		limit:  maxProofPageBytes,
	})
	if err != nil {
		return nil, err
	}
	l, err := converted(verify.CheckLatest(a.body, verify.LatestClaim{Key: key, AsOf: atLeast}, true))
	if err != nil {
		return nil, err
	}
	if l.Consistency != nil {
		via = via.withConsistencyProof(since, l.Checkpoint.Size, l.Consistency)
	}
	switch _, err := sp.checkpoints.accept(ctx, via, l.Note); {
	case errors.As(err, new(*UnwitnessedError)):
		// extendToPin waits for the cosignatures.
	case err != nil:
		return nil, err
	case l.Last != nil:
		sp.records.rememberTime(l.Last)
	}
	return latestOf(l), nil
}
