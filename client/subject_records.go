package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"strconv"
	"strings"
)

const recordsPath = "/v1/subjects/records"

// SubjectRecordsOptions configures [Client.SubjectRecords].
type SubjectRecordsOptions struct {
	KeysOnly bool // omit values
	// Skipped, if set, makes the search skip the segments from before feature level 7, which must be
	// read in full. If there are any, it is called first, with the seq at which the search starts.
	Skipped func(from uint64)
}

// SubjectRecords iterates in seq order over the versions that are encrypted for a person, including
// erased ones, as an access request needs them. It yields only entries that the access key may read. A
// name requires the admin role or a tenant's access key. If the admin names no tenant, but tenants have
// a subject of that name, it fails with CodeSubjectAmbiguous.
//
// With Options.Verifiers, each entry is proven. That the list is complete is the server's claim.
func (c *Client) SubjectRecords(ctx context.Context, s Subject, o SubjectRecordsOptions) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		return c.direct().walkRecords(ctx, s, &recordsWalk{o: o}, func(page []*Entry) (bool, error) {
			prover := pageProver{answers: &c.answers, inclusion: &c.inclusion, age: &c.age, via: c.direct()}
			for i, e := range page {
				if c.verifiesReads() {
					if err := c.proveSubjectRecord(ctx, &prover, s, page[i:], !o.KeysOnly); err != nil {
						return false, proofRequestError("proving the subject's records", err)
					}
				}
				if !yield(e) {
					return false, nil
				}
			}
			return true, nil
		})
	})
}

// proveSubjectRecord proves that the first of a page's remaining entries is a record of s.
func (c *Client) proveSubjectRecord(
	ctx context.Context, prover *pageProver, s Subject, remaining []*Entry, wantValue bool,
) error {
	e := remaining[0]
	record, checkpoint, err := prover.proveFirst(ctx, remaining)
	if err != nil {
		return err
	}
	if err := c.values.checkEntry(ctx, c.direct(), e, record, wantValue); err != nil {
		return err
	}
	id := entryOf(record).SubjectID
	hasOtherID := s.ID != "" && !strings.EqualFold(id, s.ID)
	hasOtherName := s.Name != "" && e.HasValue && e.Subject != s.Name
	if id == "" || hasOtherID || hasOtherName {
		return invalidProof("subject", "entry %d is not a value of this subject", e.Seq)
	}
	e.Proven = using(inclusionProof).proven(0, checkpoint)
	return nil
}

// walkRecords passes each unproven page of a subject's records to visit, until visit returns false
// or an error.
func (via sender) walkRecords(
	ctx context.Context, s Subject, w *recordsWalk, visit func(page []*Entry) (bool, error),
) error {
	body, err := json.Marshal(s)
	if err := cmp.Or(err, s.check()); err != nil {
		return err
	}
	w.body = body
	cursor := ""
	for {
		path := w.nextTarget(defaultPageSize, cursor)
		page, next, err := via.fetchPage(ctx, w, path, cursor, defaultPageSize)
		if err != nil {
			return err
		}
		for _, e := range page {
			if err := w.checkEntry(e); err != nil {
				return &ProtocolError{Path: path, Problem: err.Error()}
			}
		}
		wantsMore, err := visit(page)
		if err != nil || !wantsMore || next == "" {
			return err
		}
		cursor = next
	}
}

type recordsWalk struct {
	body []byte // names the subject
	o    SubjectRecordsOptions
	// wantsPlaintextKeys lets the server omit the keys that have no plaintext version.
	wantsPlaintextKeys bool
	next               uint64

	// The number of plaintext versions under the keys of the current page, if the server states it.
	plaintextCount    int
	hasPlaintextCount bool
}

func (w *recordsWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	if cursor != "" {
		q.add("cursor", cursor)
	}
	q.addUint("limit", limit)
	q.addFlag("keys_only", w.o.KeysOnly)
	q.addFlag("indexed_only", w.o.Skipped != nil)
	q.addFlag("plaintext_keys", w.wantsPlaintextKeys)
	return recordsPath + q.String()
}

func (w *recordsWalk) startPage(h http.Header) error {
	if from, err := strconv.ParseUint(h.Get("X-Scribe-Searched-From"), 10, 64); err == nil && w.o.Skipped != nil {
		w.o.Skipped(from)
	}
	count, err := strconv.ParseUint(h.Get("X-Scribe-Plaintext-Versions"), 10, 31)
	w.plaintextCount = int(count)
	w.hasPlaintextCount = err == nil
	return nil
}

func (w *recordsWalk) checkEntry(e *Entry) error {
	if e.Seq < w.next {
		return fmt.Errorf("got entry %d, want %d or later", e.Seq, w.next)
	}
	w.next = e.Seq + 1
	return nil
}
