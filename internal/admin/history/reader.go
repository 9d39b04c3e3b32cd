package history

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// Options selects the rows and their contents.
type Options struct {
	Prefix        string
	SubjectValues bool         // include the plaintext of values that have a subject
	Note          func(string) // receives notices; may be nil
}

// A Cursor is the point from which a Reader continues. The zero value is the start of the ledger.
type Cursor struct {
	Next uint64 `json:"next_seq"`
	// HasSubjects indicates that an earlier row has a subject. Until then, no erasures are read.
	HasSubjects bool `json:"has_subjects,omitempty"`
	// HasErasures indicates that an earlier row is an erasure or an expiry.
	HasErasures bool `json:"has_erasures,omitempty"`
	// Pending has the last generation of each erasure that has its row but is not complete, by subject
	// id. Until it is complete, a legal hold repeats its status.
	Pending map[string]uint32 `json:"pending_erasures,omitempty"`
	// Unlisted is like Pending, for the erasures without a row. Its keys are results of concealID, because
	// the cursor is stored with the export, which must not name other subjects.
	Unlisted map[string]uint32 `json:"unlisted_erasures,omitempty"`
}

// concealID returns a digest from which a subject id cannot be recovered.
func concealID(id string) string {
	sum := sha256.Sum256([]byte("scribe-unlisted-erasure\n" + id))
	return hex.EncodeToString(sum[:16])
}

// A Reader reads the rows from Cursor up to Checkpoint. It is not safe for concurrent use.
type Reader struct {
	Options
	Checkpoint client.SignedCheckpoint
	Scope      []string // the prefixes of the access key
	Cursor     Cursor   // while a row is being handled, it precedes that row
	// Subjects has the subjects of the values before Cursor. A caller that sets Cursor must add those.
	Subjects SubjectSet

	c        *client.Client
	own      OwnRecords
	erasures *erasureFeed // nil until it is needed
	omitted  int          // values that were left out because they have a subject
}

// NewReader returns a Reader for everything that is committed.
func NewReader(ctx context.Context, c *client.Client, o Options) (_ *Reader, err error) {
	r := &Reader{Options: o, Subjects: make(SubjectSet), c: c}
	if r.Checkpoint, err = c.CurrentCheckpoint(ctx); err != nil {
		return nil, fmt.Errorf("reading the ledger's checkpoint: %w", err)
	}

	// The checkpoint is older, so it covers no record under a prefix that is reserved later.
	r.own, err = FindOwnRecords(ctx, c)
	if err != nil {
		return nil, err
	}

	r.Scope, err = c.KeyPrefixes(ctx)
	return r, err
}

// ForEach calls handle for each row, and stops at the first error. It may be called only once.
func (r *Reader) ForEach(ctx context.Context, handle func(Row) error) error {
	end := r.Checkpoint.Size
	if r.Cursor.Next >= end {
		return nil
	}
	defer func() { r.erasures.close() }()
	o := client.EntriesOptions{From: r.Cursor.Next, Prefix: r.Prefix, Stored: !r.SubjectValues, ReadAhead: true}
	for e, err := range r.c.Entries(ctx, o) {
		if err != nil {
			return err
		}
		if e.Seq >= end {
			break
		}
		if err := r.handleEntry(ctx, e, handle); err != nil {
			return err
		}
	}
	err := r.handleErasures(ctx, end, handle)
	if err == nil {
		r.Cursor.Next = end
	}
	if r.omitted > 0 && r.Note != nil {
		r.Note(fmt.Sprintf("values with a subject were left out (%d), so totals will lack them; --subject-values includes them", r.omitted))
	}
	return err
}

// handleEntry handles the erasures before e, and then e.
func (r *Reader) handleEntry(ctx context.Context, e *client.Entry, handle func(Row) error) error {
	if r.IsInternal(e, r.own) {
		return nil
	}
	if e.Batch.FirstSeq+e.Batch.Count > r.Checkpoint.Size {
		return fmt.Errorf("the checkpoint of %d entries ends inside the batch of entry %d; try again", r.Checkpoint.Size, e.Seq)
	}
	row, err := r.EntryRow(e)
	if err != nil {
		return err
	}
	if err := r.handleErasures(ctx, e.Seq, handle); err != nil {
		return err
	}
	return r.handleRow(row, handle)
}

func (r *Reader) handleRow(row Row, handle func(Row) error) error {
	r.Cursor.Next = uint64(row.Seq)
	if err := handle(row); err != nil {
		return err
	}
	r.Cursor.Next++
	if row.Omitted == "subject" {
		r.omitted++
	}
	r.Cursor.HasSubjects = r.Cursor.HasSubjects || row.SubjectID != ""
	return r.Subjects.AddRow(row.Op, row.SubjectID)
}

// handleErasures handles the erasures before seq, which is that of a selected entry or the end.
func (r *Reader) handleErasures(ctx context.Context, seq uint64, handle func(Row) error) error {
	if !r.Cursor.HasSubjects {
		return nil
	}
	if r.Cursor.Pending == nil {
		r.Cursor.Pending = make(map[string]uint32)
	}
	if r.Cursor.Unlisted == nil {
		r.Cursor.Unlisted = make(map[string]uint32)
	}
	for {
		if r.erasures == nil {
			r.erasures = startErasureFeed(ctx, r.c, r.Cursor.Next, r.Checkpoint.Size, r.watchedPrefix(), len(r.Scope) > 0)
		}
		s, err := r.erasures.nextBefore(seq)
		if err != nil {
			return fmt.Errorf("reading erasures: %w", err)
		}
		if s == nil {
			return nil
		}
		if err := r.handleStatus(s, handle); err != nil {
			return err
		}
	}
}

// watchedPrefix returns the prefix of the watch that reports erasures. A watch omits a subject's second
// erasure if the values since the first are outside its prefix. From the first erasure on, the watch
// therefore covers all that the access key may read.
func (r *Reader) watchedPrefix() string {
	if r.Cursor.HasErasures {
		return ""
	}
	return r.Prefix
}

// handleStatus handles the row of a status, if the status orders an erasure that concerns an earlier row.
func (r *Reader) handleStatus(s *status, handle func(Row) error) error {
	id := s.SubjectID
	if id == "" {
		return nil // The status only shows how far the feed has read.
	}
	concealed := concealID(id)
	switch {
	case s.isComplete:
		delete(r.Cursor.Pending, id)
		delete(r.Cursor.Unlisted, concealed)
	case s.ErasedThrough <= max(r.Cursor.Pending[id], r.Cursor.Unlisted[concealed]):
		// The status repeats a pending erasure, which does not reach the values that were written since.
	case r.erasures.isWatch && r.Subjects.mayHave(id):
		return r.handleErasure(s.Erasure, handle)
	case r.erasures.isWatch:
		// A watch reports neither repetitions nor completions, so nothing needs to be remembered.
	case r.Subjects.mayHave(id):
		if err := r.handleErasure(s.Erasure, handle); err != nil {
			return err
		}
		r.Cursor.Pending[id] = s.ErasedThrough
	default:
		r.Cursor.Unlisted[concealed] = s.ErasedThrough
	}
	return nil
}

// handleErasure handles the row of an erasure, and ends a watch whose prefix has become too narrow.
func (r *Reader) handleErasure(e client.Erasure, handle func(Row) error) error {
	if err := r.handleRow(ErasureRow(e), handle); err != nil {
		return err
	}
	watched := r.watchedPrefix()
	r.Cursor.HasErasures = true
	if r.erasures.isWatch && watched != r.watchedPrefix() {
		r.erasures.close()
		r.erasures = nil
	}
	return nil
}
