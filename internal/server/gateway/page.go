package gateway

import (
	"context"
	"errors"
	"iter"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// pageFields are the fields that all requests for lists have.
type pageFields struct {
	After    string `json:"after"`
	Limit    *int   `json:"limit"`
	KeysOnly bool   `json:"keys_only"`
}

type page struct {
	Entries  []entry          `json:"entries"`
	Erasures []erasureEvent   `json:"erasures,omitzero"`
	More     bool             `json:"more"`
	Cursor   string           `json:"cursor,omitempty"`
	Coverage *coverage        `json:"coverage,omitempty"`
	Proven   *calljson.Proven `json:"proven"`
}

// An entry has the fields of a client.Entry that its proof covers.
type entry struct {
	humanize.JSONKey
	Seq       uint64    `json:"seq"`
	Time      string    `json:"time"`
	Op        client.Op `json:"op"`
	Position  string    `json:"position"`
	Size      uint64    `json:"size"`
	Principal string    `json:"principal,omitempty"`
	content

	Batch client.Batch `json:"batch,omitzero"` // only with whole_batches; the node's claim
}

type coverage struct {
	Complete   bool   `json:"complete"`
	Uncovered  uint64 `json:"uncovered"`
	Exact      bool   `json:"exact"`
	OnlyErased bool   `json:"only_erased"`
}

// A pageBuilder collects one page of a list.
type pageBuilder struct {
	call   *call
	fields pageFields
	limit  int
	page   page

	// The client sets these during the list.
	cursor string
	proven client.Proven
}

// beginPage waits for the call's turn.
func (c *call) beginPage(ctx context.Context, fields pageFields) (*pageBuilder, error) {
	b := &pageBuilder{call: c, fields: fields, limit: defaultLimit, page: page{Entries: []entry{}}}
	if fields.Limit != nil {
		b.limit = *fields.Limit
	}
	if b.limit < 1 || b.limit > maxItems {
		return nil, badRequest("limit must be from 1 to %d", maxItems)
	}
	return b, c.turn.acquire(ctx)
}

// readLimit includes an entry after the page, which shows that the list continues.
func (b *pageBuilder) readLimit() uint64 { return uint64(b.limit) + 1 }

func (b *pageBuilder) paging() client.Paging {
	return client.Paging{After: b.fields.After, Cursor: &b.cursor}
}

// collect adds entries until the page is full.
func (b *pageBuilder) collect(entries iter.Seq2[*client.Entry, error]) error {
	size := 0
	for e, err := range entries {
		hasEntries := len(b.page.Entries) > 0
		if hasEntries && errors.Is(err, client.ErrTooLarge) && !client.Refused(err) {
			b.page.More = true // The next page reports the large value.
			return nil
		}
		if err != nil {
			return err
		}
		size += len(e.Key) + len(e.Value)
		if len(b.page.Entries) == b.limit || (hasEntries && size > maxPageBytes) {
			b.page.More = true
			return nil
		}
		if len(e.Value) > maxValueBytes {
			return client.ErrTooLarge
		}
		b.add(e)
	}
	b.page.Cursor = ""
	return nil
}

func (b *pageBuilder) add(e *client.Entry) {
	out := entry{JSONKey: humanize.KeyJSON(e.Key), Seq: e.Seq, Time: e.Time.Format(humanize.TimeLayout), Op: e.Op,
		Position: e.Position(), Size: e.Size, Principal: e.Principal}
	out.content = content{ContentType: e.ContentType, SubjectID: e.SubjectID, Erased: e.Erased, Expired: e.Expired, KeyMissing: e.KeyMissing}
	if e.HasValue && e.Op != client.OpDelete && !b.fields.KeysOnly {
		out.setValue(e.Value, e.Subject)
	}
	b.page.Entries = append(b.page.Entries, out)
	b.page.Cursor = b.cursor
	b.call.noteSent(e.Seq, e.Seq)

	wasSigned := b.proven.Signed
	b.proven = e.Proven
	b.proven.Signed = b.proven.Signed || wasSigned
}

// checkCursorState returns an error if the list has continued in an earlier state than asOf, which may be
// nil. A transaction would otherwise take that state for the one of its other reads.
func (b *pageBuilder) checkCursorState(asOf *int64) error {
	if asOf == nil || b.proven.Guarantee != client.Current || b.proven.AsOf >= uint64(*asOf) {
		return nil
	}
	return badRequest("the cursor is from an earlier state than as_of; repeat the call that returned it")
}

// finish returns the page with its guarantee.
func (b *pageBuilder) finish() (_ *page, err error) {
	if len(b.page.Entries) == 0 && b.proven.Guarantee == client.Unverified {
		// The client needs no proof for such a list.
		return nil, badRequest("the request cannot select an entry: its bounds exclude each other, or its cursor is at the end")
	}
	b.page.Proven, err = b.call.stateGuarantee(b.proven)
	return &b.page, err
}
