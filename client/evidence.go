package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// EvidenceOptions selects the records of an evidence file: those of a key range and a period.
type EvidenceOptions struct {
	Prefix, Start, End string // all that are set apply; End is exclusive
	// PartialPrefix confirms a selection that would fail with CodeUnsafePrefix: all keys, or a Prefix such as
	// customers/4, which also selects customers/42/. It is not a part of a file's Claim.
	PartialPrefix bool
	// History selects every put and delete in the period. The default is each key's newest version
	// in the period, unless that is a delete.
	History  bool
	NoValues bool // include only the size and SHA-256 of each value
	// The period either ends with AsOfTime, or starts at FromTime and ends before ToTime. Each can
	// be zero. Without an end, or with an end in the future, the period ends now.
	AsOfTime, FromTime, ToTime time.Time
	// Query, if set, selects the documents that an index finds, instead of a key range and a period.
	// History then selects every matching put. Of the times, only AsOfTime can be set.
	Query *IndexQuery

	// Neighbors requests version 1 of the format, which needs no extract in the ledger, so an
	// archive can make it. It reveals records next to the selected ones. It is not a part of a file's Claim.
	Neighbors bool
	// Display cannot be combined with Neighbors, and is not a part of a file's Claim either.
	Display *EvidenceDisplay
	// Auditor, if set, is an auditor's public key. MakeEvidence then waits for its confirmation, until the
	// context's deadline or else for ten minutes, and adds it to the file. The same limits as for Display apply.
	Auditor string
}

// EvidenceDisplay determines how the page and verifiers present the records of an evidence file.
type EvidenceDisplay struct {
	Totals []string // the paths of up to 16 JSON fields to add up, such as "tax.amount"; "$" is the whole value
}

// newCall returns the request for a document, given a target without the totals.
func (o *EvidenceOptions) newCall(target string) *call {
	if o.Display != nil {
		for _, path := range o.Display.Totals {
			target += "&total=" + percent.Encode(path)
		}
	}
	return &call{method: http.MethodGet, target: target, limit: maxEvidenceBytes}
}

// maxClockSkew limits how far in the past a period may end if the server has chosen the end.
const maxClockSkew = 5 * time.Minute

// MakeEvidence returns a file that proves which records a key range has in a period. Anyone with
// the ledger's verifier key can check the file. The file's Claim has the real end of the period. See
// https://github.com/scribe-ledger/scribe/blob/main/docs/guides/evidence.md.
//
// MakeEvidence verifies the file, and accepts its checkpoint as Verify does. With
// Options.Verifiers, it also compares the records of a file without neighbors with a verified read.
// Without them, it verifies the file with the key that the file names. It returns an *Error with
// CodeEvidenceTooLarge or CodePeriodNotProvable if the server cannot make the file, and with
// CodeProofUnavailable if the server, such as an archive, can make it only with Neighbors.
func (c *Client) MakeEvidence(ctx context.Context, o EvidenceOptions) (*EvidenceFile, error) {
	totals, makeFile := cmp.Or(o.Display, new(EvidenceDisplay)).Totals, c.makeRangeEvidence
	if len(totals) > 0 && (o.Neighbors || o.NoValues) {
		// Totals are added up from the values, and a file with neighbors has no totals.
		return nil, errors.New("client: Totals cannot be combined with Neighbors or NoValues")
	}
	if _, err := cosig.ParseAuditorKey(o.Auditor); o.Auditor != "" && err != nil {
		// Reject an invalid key now, before the request makes the ledger record an extract.
		return nil, fmt.Errorf("client: %w", err)
	}

	if o.Query != nil {
		makeFile = c.makeIndexEvidence
	}

	// Another access key may see other records. If the key is replaced during this call, a failed
	// comparison must not accuse the server.
	began := c.currentCredential()
	f, err := makeFile(ctx, &o)
	if err != nil {
		return nil, c.excuseIfReplaced(began, err)
	}

	// The totals are not a part of the claim, so no proof stops a server from making the page add up
	// another field.
	hasPath := func(t EvidenceTotal, path string) bool { return t.Path == path }
	if !slices.EqualFunc(f.Totals, totals, hasPath) {
		return nil, invalidProof("claim", "the evidence does not have the requested totals")
	}

	// Neighbors prove that a file is complete. In a file without them, completeness is only the
	// statement of one member (an extract), so a verifying client compares it with a read of its
	// own.
	if !f.HasNeighbors && c.verifiesReads() {
		if err := c.compareWithRead(ctx, f); err != nil {
			return nil, c.excuseIfReplaced(began, err)
		}
	}

	if o.Auditor != "" {
		if err := c.addConfirmation(ctx, f, o.Auditor); err != nil {
			return nil, c.excuseIfReplaced(began, err)
		}
	}

	if o.Query != nil && !o.Query.AllowIncomplete {
		return f, f.checkComplete()
	}
	return f, nil
}

// makeRangeEvidence implements MakeEvidence for a key range.
func (c *Client) makeRangeEvidence(ctx context.Context, o *EvidenceOptions) (*EvidenceFile, error) {
	want, err := o.toClaim()
	if err != nil {
		return nil, err
	}
	began, written, writtenAt := c.now(), c.own.receiptSize(), c.own.receiptTime()
	a, err := c.do(ctx, o.newCall(evidenceTarget(&want, o.PartialPrefix)))
	if err != nil {
		return nil, err
	}
	s, err := converted(verify.CheckStatement(string(a.body)))
	if err != nil {
		return nil, err
	}
	got := s.Claim
	got.To = max(got.To, want.To)
	if got != want {
		return nil, invalidProof("claim", "the evidence is not for the requested keys and period")
	}
	if _, err := c.Accept(ctx, s.Note); err != nil {
		return nil, err
	}
	if s.Claim.To < want.To {
		if err := c.checkChosenEnd(s, began, min(written, c.own.receiptSize()), min(writtenAt, c.own.receiptTime())); err != nil { // a failover voids receipts
			return nil, err
		}
	}
	return c.trustFile(ctx, rangeAttestation(s))
}

// trustFile verifies a file with the client's verifier keys, if it has any, and adds its key chain.
func (c *Client) trustFile(ctx context.Context, a *attestation) (*EvidenceFile, error) {
	verifiers := []string{a.file.VerifierKey}
	if c.verifiesReads() {
		verifiers = c.verifiersOf(a.file.Checkpoint.Origin)
	}
	f, err := a.trust(verifiers)
	if err != nil {
		return f, err
	}
	c.embedKeyChain(ctx, &f.Checkpoint, &f.document)
	return f, nil
}

// checkChosenEnd checks a period whose end the server has chosen. began is when the request was
// made. The period must end at the time of the entry that bounds it, and that time must be recent.
// The bounding entry must also have a seq of at least written. Otherwise a proxy could omit the
// newest records by sending older evidence. An extract states both the time and the seq, but can
// cover entries after its period, so its time must also follow writtenAt.
func (c *Client) checkChosenEnd(s *verify.Statement, began time.Time, written uint64, writtenAt int64) error {
	end, size := s.After.Time, s.After.Seq
	if x := s.Extract; x != nil {
		end, size = x.Until, x.Size
	}
	stale := &StaleError{Checkpoint: s.Checkpoint, Newest: time.UnixMicro(end).UTC(), MaxAge: maxClockSkew}
	if c.opts.MaxAge > 0 {
		stale.MaxAge = min(stale.MaxAge, c.opts.MaxAge)
	}
	if s.Claim.To == end && began.Sub(stale.Newest) <= stale.MaxAge && size >= written && (s.Extract == nil || end > writtenAt) {
		return nil
	}
	stale.Err = fmt.Errorf("the period ends earlier than requested, at %s; if the server is an archive or a clock is wrong, "+
		"request a period that ends by then", evidence.FormatTime(s.Claim.To-1))
	return stale
}

// toClaim returns the claim that o requests.
func (o *EvidenceOptions) toClaim() (evidence.Claim, error) {
	roundUp := func(t time.Time) int64 { return t.Add(time.Microsecond - 1).UnixMicro() }
	c := evidence.Claim{Prefix: o.Prefix, Start: o.Start, End: o.End, History: o.History, Values: !o.NoValues,
		From: evidence.Beginning, To: evidence.OpenEnd, AsOf: o.FromTime.IsZero() && o.ToTime.IsZero(), IsExtract: !o.Neighbors}
	if !o.FromTime.IsZero() {
		c.From = roundUp(o.FromTime)
	}
	if !o.ToTime.IsZero() {
		c.To = roundUp(o.ToTime)
	}
	if !o.AsOfTime.IsZero() {
		c.To = o.AsOfTime.UnixMicro() + 1
		if !c.AsOf {
			return c, errors.New("client: AsOfTime cannot be combined with FromTime or ToTime")
		}
	}
	if c.From >= c.To {
		return c, errors.New("client: the period is empty: FromTime must be before ToTime")
	}
	return c, nil
}

// optionsOf is the inverse of toClaim.
func optionsOf(c *evidence.Claim) EvidenceOptions {
	o := EvidenceOptions{Prefix: c.Prefix, Start: c.Start, End: c.End, History: c.History, NoValues: !c.Values}
	if c.From != evidence.Beginning {
		o.FromTime = time.UnixMicro(c.From).UTC()
	}
	end, micros := &o.ToTime, c.To
	if c.AsOf {
		end, micros = &o.AsOfTime, c.To-1
	}
	*end = time.UnixMicro(micros).UTC()
	if end.IsZero() {
		*end = end.Add(time.Nanosecond) // the zero time would mean that the period ends now
	}
	return o
}

func evidenceTarget(c *evidence.Claim, partialPrefix bool) string {
	from, to, asOf := c.Times()
	var q query
	q.addFlag("extract", c.IsExtract)
	q.addFlag("neighbors", !c.IsExtract)
	q.addFlag("history", c.History)
	q.addFlag("values", c.Values)
	q.addFlag("partial_prefix", partialPrefix)
	q.addIfSet("prefix", c.Prefix, "start", c.Start, "end", c.End, "from_time", from, "to_time", to, "as_of_time", asOf)
	return "/v1/proof/evidence" + q.String()
}
