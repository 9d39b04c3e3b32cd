package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// An IndexQuery selects the documents of an evidence file by their field values.
type IndexQuery struct {
	Index    string
	Eq       []string // the values of the leading fields
	From, To string   // bound the next field unless they are empty; To is exclusive
	AsOfSeq  *uint64  // nil means now; cannot be combined with AsOfTime
	// AllowIncomplete accepts an answer although the index could not evaluate some documents. Otherwise
	// MakeEvidence returns the file together with ErrIncomplete. It is not a part of a file's Claim.
	AllowIncomplete bool
}

// IndexEvidence describes the answer to an IndexQuery.
type IndexEvidence struct {
	// The proven definition of the index. Check that it has the fields that you expect.
	Prefix string
	Fields []IndexField
	// The documents are as of the ledger's first Size entries. These include every entry with a time
	// before CompleteBefore.
	Size           uint64
	CompleteBefore time.Time
	// Coverage states whether the records are all matching documents.
	Coverage IndexCoverage
	// LimitedTo, if set, limits the records and Coverage to the documents with one of these key prefixes.
	// They are those of the access key that has made the file.
	LimitedTo []string
	// OtherRows has the rows outside the query that the file reveals, with their field values.
	OtherRows []OtherRow
}

// An OtherRow is a row that an evidence file reveals. A row of another index cannot be decoded
// without that index's definition, and has the zero value.
type OtherRow struct {
	Key    string   // of the row's document
	Values []string // of the leading fields
}

// makeIndexEvidence implements MakeEvidence for a query. See "Rules for a client" in
// docs/reference/format/index-proof.md.
func (c *Client) makeIndexEvidence(ctx context.Context, o *EvidenceOptions) (*EvidenceFile, error) {
	q := o.Query
	switch {
	case o.Prefix+o.Start+o.End != "" || !o.FromTime.IsZero() || !o.ToTime.IsZero():
		return nil, errors.New("client: Query cannot be combined with Prefix, Start, End, FromTime or ToTime")
	case q.AsOfSeq != nil && !o.AsOfTime.IsZero():
		return nil, errors.New("client: AsOfSeq cannot be combined with AsOfTime")
	}

	p := queryProver{
		indexProver: &c.indexes,
		via:         c.direct(),
		want: evidence.IndexClaim{
			Index:   q.Index,
			Eq:      q.Eq,
			From:    q.From,
			To:      q.To,
			History: o.History,
			Values:  !o.NoValues,
		},
	}

	// The client fixes the state from a current checkpoint that covers its own writes. If the
	// server chose the state, it could omit the newest documents by sending an older file.
	// closeTime comes first, or a write with a time up to AsOfTime could still commit after that
	// checkpoint.
	if err := p.via.closeTime(ctx, o.AsOfTime, Consistency{}); err != nil {
		return nil, err
	}
	now, err := c.checkpoints.fetchCovering(ctx, c.direct(), &c.own)
	if err != nil {
		return nil, err
	}
	p.want.Size = now.Size
	switch {
	case q.AsOfSeq != nil && *q.AsOfSeq >= now.Size:
		return nil, notReachedError(now.Size)
	case q.AsOfSeq != nil:
		p.want.Size = *q.AsOfSeq + 1
	case !o.AsOfTime.IsZero():
		if p.want.Size, err = c.times.proveSize(ctx, c.direct(), o.AsOfTime, now); err != nil {
			return nil, proofRequestError("proving the time", err)
		}
		if p.want.Size == 0 {
			// The request cannot name the empty state, because a size of 0 selects the newest one.
			return nil, fmt.Errorf("%w: the ledger has no entry as early as %s", ErrUnprovable, o.AsOfTime.UTC().Format(timeLayout))
		}
	}

	if !o.Neighbors {
		s, err := c.fetchExtract(ctx, p, o)
		if err != nil {
			return nil, err
		}
		return c.trustFile(ctx, indexAttestation(s))
	}

	// A file cannot be extended with later entries, so its segments must cover the whole answer.
	s, _, err := p.fetchFirst(ctx, p.want.Size)
	if err != nil {
		return nil, err
	}
	a, err := wholeAnswer(s)
	if err != nil {
		return nil, err
	}
	return c.trustFile(ctx, a)
}

// wholeAnswer returns the statement as an evidence file. It fails if the statement covers only
// one page of the results.
func wholeAnswer(s *verify.IndexStatement) (*attestation, error) {
	if err := s.CheckWhole(); err != nil {
		return nil, convertError(err)
	}
	return indexAttestation(s), nil
}

// fetchExtract returns a current answer to p.want for a file of version 2, and accepts its checkpoint.
// p.want.Size must be the size that o selects under a current checkpoint.
func (c *Client) fetchExtract(ctx context.Context, p queryProver, o *EvidenceOptions) (*verify.IndexStatement, error) {
	p.want.IsExtract = true
	if o.Query.AsOfSeq != nil {
		p.want.Size = *o.Query.AsOfSeq + 1
	} else if o.AsOfTime.IsZero() {
		p.want.Size = 0 // MaxAge applies only to an answer that is not as of a requested size
	}
	for attempt := 1; ; attempt++ {
		atLeast := c.own.knownSize()
		a, err := c.do(ctx, o.newCall(p.target(atLeast)))
		var s *verify.IndexStatement
		if err == nil {
			s, err = converted(verify.CheckIndexStatement(string(a.body)))
		}
		if err == nil {
			err = c.checkExtract(ctx, &p, s, atLeast)
		}
		switch {
		case err != nil:
			return nil, proofRequestError("proving the query", err)
		case s.AsOf == p.want.Size:
			return s, nil
		case s.AsOf < p.want.Size && p.want.Size <= s.Checkpoint.Size && attempt <= 3: // The pin now covers the requested state.
		case c.opts.MaxAge <= 0 || c.age.isRecent(s.Extract.Until):
			return s, nil
		case attempt > 2: // On an idle ledger, the third extract has the time of the second one's record.
			return nil, &StaleError{
				Checkpoint: s.Checkpoint,
				MaxAge:     c.opts.MaxAge,
				Newest:     time.UnixMicro(s.Extract.Until).UTC(),
			}
		}
	}
}

// checkExtract compares the extract of s with the request, and with the prefixes of the access key.
func (c *Client) checkExtract(ctx context.Context, p *queryProver, s *verify.IndexStatement, atLeast uint64) error {
	if s.Extract == nil {
		return fmt.Errorf("%w: the server has sent evidence without an extract", ErrUnprovable)
	}
	if _, err := c.checkpoints.acceptCosigned(ctx, p.via, s.Note); err != nil {
		return err
	}
	if s.ExtractSeq < atLeast || s.AsOf < min(atLeast, cmp.Or(p.want.Size, atLeast)) {
		return shortProofError(s.AsOf, atLeast)
	}
	scope, span := s.Extract.Scope, stateproof.PrefixSpan(s.Definition.Prefix)
	if err := p.checkClaim(s); err != nil || !c.verifiesReads() || scope.Covers(span, nil) {
		return err
	}
	return c.access.checkPrefixes(ctx, p.via, func(own *provenAccess) bool { return scope.Covers(span, own.prefixes) })
}
