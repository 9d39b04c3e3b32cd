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
		for e, err := range c.listSubjectRecords(ctx, s, o) {
			if err == nil && c.verifiesReads() {
				err = proofRequestError("proving the subject's records", c.proveSubjectRecord(ctx, s, e, !o.KeysOnly))
			}
			if err != nil || !yield(e) {
				return err
			}
		}
		return nil
	})
}

func (c *Client) proveSubjectRecord(ctx context.Context, s Subject, e *Entry, wantValue bool) error {
	var evidence *Evidence
	err := c.age.retryIfOutdated(func() (err error) {
		evidence, err = c.inclusion.proveClaim(ctx, c.direct(), Claim{Key: e.Key, Seq: &e.Seq}, Consistency{})
		return err
	})
	if err == nil {
		err = c.values.checkEntry(ctx, c.direct(), e, &evidence.Record, wantValue)
	}
	if err != nil {
		return err
	}
	if id := entryOf(&evidence.Record).SubjectID; id == "" || (s.ID != "" && !strings.EqualFold(id, s.ID)) || (s.Name != "" && e.HasValue && e.Subject != s.Name) {
		return invalidProof("subject", "entry %d is not a value of this subject", e.Seq)
	}
	e.Proven = using(inclusionProof).proven(0, evidence.Checkpoint)
	return nil
}

// listSubjectRecords is like SubjectRecords, but proves nothing.
func (c *Client) listSubjectRecords(ctx context.Context, s Subject, o SubjectRecordsOptions) iter.Seq2[*Entry, error] {
	body, err := json.Marshal(s)
	if err = cmp.Or(err, s.check()); err != nil {
		return failedList(err)
	}
	return c.direct().walkPages(ctx, 0, 0, func() walker { return &recordsWalk{body: body, o: o} })
}

type recordsWalk struct {
	body []byte // names the subject
	o    SubjectRecordsOptions
	next uint64
}

func (w *recordsWalk) nextTarget(limit uint64, cursor string) string {
	var q query
	if cursor != "" {
		q.add("cursor", cursor)
	}
	q.addUint("limit", limit)
	q.addFlag("keys_only", w.o.KeysOnly)
	q.addFlag("indexed_only", w.o.Skipped != nil)
	return recordsPath + q.String()
}

func (w *recordsWalk) startPage(h http.Header) error {
	if from, err := strconv.ParseUint(h.Get("X-Scribe-Searched-From"), 10, 64); err == nil && w.o.Skipped != nil {
		w.o.Skipped(from)
	}
	return nil
}

func (w *recordsWalk) checkEntry(e *Entry) error {
	if e.Seq < w.next {
		return fmt.Errorf("got entry %d, want %d or later", e.Seq, w.next)
	}
	w.next = e.Seq + 1
	return nil
}

// PlaintextVersions iterates over the puts that no erasure of a subject affects, because they have
// no subject, although another version of their key has this one. It omits their values. With
// Options.Verifiers, the history of each key is proven, but the set of keys is the server's claim.
func (c *Client) PlaintextVersions(ctx context.Context, subjectID string) iter.Seq2[*Entry, error] {
	return c.SearchPlaintext(ctx, subjectID, nil)
}

// SearchPlaintext is like PlaintextVersions, with skipped as in [SubjectRecordsOptions].
func (c *Client) SearchPlaintext(ctx context.Context, subjectID string, skipped func(from uint64)) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		seen := make(map[string]bool)
		for e, err := range c.listSubjectRecords(ctx, Subject{ID: subjectID}, SubjectRecordsOptions{KeysOnly: true, Skipped: skipped}) {
			if err != nil {
				return err
			}
			if seen[e.Key] {
				continue
			}
			seen[e.Key] = true
			for version, err := range c.History(ctx, e.Key, HistoryOptions{}) {
				if err != nil || (version.Op == OpPut && version.SubjectID == "" && !yield(version)) {
					return err
				}
			}
		}
		return nil
	})
}
