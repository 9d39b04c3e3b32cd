package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// ExportOptions configures an export.
type ExportOptions struct {
	Observer
	Range       client.RangeOptions
	File        datafile.WriteOptions
	Compression datafile.Compression
	ByKey       bool // sort by key instead of by write order
	// History, if set, replaces Range. The file then has the rows of the history.
	History *history.Options

	onDecrypted func() // if set, called for each value that the ledger stores encrypted
}

// A MissingKeysError indicates that an export has written everything except the values whose subject
// keys are missing.
type MissingKeysError struct{ Values int }

func (e *MissingKeysError) Error() string {
	return fmt.Sprintf("values were skipped because their subject keys are missing (%d); run scribe subject restore "+
		"with a newer backup; only if no copy exists, run scribe subject record-loss. "+
		"Do neither if the source is an archive or a backup from before their erasure", e.Values)
}

// listLive calls each for every live version, in key order. It skips the ledger's access key
// records, because they cannot be imported into another ledger. A prefix that selects those records
// explicitly overrides this. It also skips erased and lost values. If it skips a value whose key is
// missing otherwise, it returns a *MissingKeysError at the end.
func (o *ExportOptions) listLive(ctx context.Context, c *client.Client, each func(*item) error) error {
	ownRecords, err := history.FindOwnRecords(ctx, c)
	if err != nil {
		return err
	}

	step := o.beginStage("reading", -1)
	var own, erased, expired, lost, missing int
	isVerified := len(c.Verifiers()) > 0
	o.Range.ReadAhead = true
	var incomplete error
	for e, err := range c.Range(ctx, o.Range) {
		switch {
		case errors.Is(err, client.ErrIncomplete):
			incomplete = err // It follows the last entry.
			continue
		case err != nil:
			return err
		case isVerified && e.Proven.Guarantee != client.Current:
			return fmt.Errorf("%w: this access key cannot prove that the export is complete; rotate it with scribe key rotate", client.ErrUnprovable)
		case ownRecords.IsOmitted(e, o.Range.Prefix):
			own++
			continue
		case e.Expired:
			expired++
			continue
		case e.Erased:
			erased++
			continue
		case e.Lost:
			lost++
			continue
		case e.KeyMissing:
			missing++
			continue
		case !e.HasValue:
			return errors.New("the ledger returned keys without values; an export requires a role that can read values")
		}
		step(len(e.Value))
		if e.Subject != "" && o.onDecrypted != nil {
			o.onDecrypted()
		}
		rec := datafile.Record{Key: e.Key, Value: e.Value, ContentType: integer.WithoutCommitment(e.ContentType), Subject: e.Subject}
		if err := each(&item{Record: rec, order: e.Seq}); err != nil {
			return err
		}
	}
	if erased > 0 {
		o.notef("keys whose values were erased were skipped (%d)", erased)
	}
	if expired > 0 {
		o.notef("keys whose values have expired were skipped (%d)", expired)
	}
	if lost > 0 {
		o.notef("keys whose values are recorded as lost were skipped (%d)", lost)
	}
	if own > 0 {
		o.notef("keys under the ledger's reserved prefix %s were skipped (%d); specify that prefix to export them", ownRecords.Prefix(), own)
	}
	if missing > 0 {
		return errors.Join(&MissingKeysError{missing}, incomplete)
	}
	return incomplete
}

// listHistory calls each for every row of the history, as a JSON value.
func (o *ExportOptions) listHistory(ctx context.Context, c *client.Client, each func(*item) error) error {
	o.History.Note = o.Note
	r, err := history.NewReader(ctx, c, *o.History)
	if err != nil {
		return err
	}
	step := o.beginStage("reading", -1)
	return r.ForEach(ctx, func(row history.Row) error {
		object, err := json.Marshal(&row)
		if err != nil {
			return err
		}
		if len(object) > maxValueBytes {
			return fmt.Errorf("entry %d is too large for a row of text; use --parquet", row.Seq)
		}
		step(len(object))
		return each(&item{Record: datafile.Record{Key: row.Key, Value: object}, order: uint64(row.Seq)})
	})
}

// Export writes the live versions in a range at a single point in time and returns their number. It
// reads all of them before writing any.
func Export(ctx context.Context, c *client.Client, out io.Writer, o ExportOptions) (n int64, err error) {
	var incomplete error
	err = o.Compression.Compress(out, func(out io.Writer) (err error) {
		if n, err = o.writeRecords(ctx, c, out); isIncomplete(err) {
			incomplete, err = err, nil
		}
		return err
	})
	return n, cmp.Or(err, incomplete)
}

// isIncomplete reports whether err ends an export that has all the records that could be selected.
func isIncomplete(err error) bool {
	return errors.As(err, new(*MissingKeysError)) || errors.Is(err, client.ErrIncomplete)
}

func (o *ExportOptions) writeRecords(ctx context.Context, c *client.Client, out io.Writer) (int64, error) {
	all := sorter{compare: byOrder}
	if o.ByKey {
		all.compare = byKey
	}
	defer all.close()
	o.File.Note = o.Note
	list := o.listLive
	if o.History != nil {
		list, o.File.Shape = o.listHistory, datafile.ShapeHistory
	}
	w := datafile.NewWriter(out, o.File)
	defer w.Discard()
	listErr := list(ctx, c, func(it *item) error {
		if err := w.Survey(it.Record); err != nil {
			return err
		}
		return all.add(it)
	})
	if listErr != nil && !isIncomplete(listErr) {
		return 0, listErr
	}
	step := o.beginStage("writing", all.count)
	err := all.forEachSorted(ctx, func(it *item) error {
		step(len(it.Value))
		return w.Write(it.Record)
	})
	if err != nil {
		return 0, err
	}
	return all.count, cmp.Or(w.Close(), listErr)
}

// ExportFile runs Export into the named file. A regular file is created or replaced atomically. An
// export that lacks values does not replace a file, which may be their last copy. A new file with
// decrypted values is private.
func ExportFile(ctx context.Context, c *client.Client, name string, o ExportOptions) (int64, error) {
	target, err := userfile.Resolve(name)
	if err != nil {
		return 0, err
	}
	if target.IsStream() {
		var n int64
		err := target.Overwrite(userfile.Private, func(w io.Writer) (err error) {
			n, err = Export(ctx, c, w, o)
			return err
		})
		return n, err
	}

	mode := target.Mode()
	draft, err := target.NewDraft(userfile.Private)
	if err != nil {
		return 0, err
	}

	hasDecrypted := o.History != nil && o.History.SubjectValues
	o.onDecrypted = func() { hasDecrypted = true }
	n, err := Export(ctx, c, draft, o)
	if err != nil && !isIncomplete(err) {
		return 0, errors.Join(err, draft.Discard())
	}

	replaces := target.Exists() && err == nil
	var incomplete error
	if err != nil {
		if target.Exists() {
			target = target.Sibling(".incomplete")
		}
		incomplete = fmt.Errorf("%s is incomplete: %w", target.Path, err)
	}

	// A replacement keeps the mode of its file, and a sibling gets at most that mode.
	if replaces || !hasDecrypted {
		if err := draft.Widen(mode); err != nil {
			return 0, errors.Join(err, draft.Discard())
		}
	}
	if err := draft.Commit(target); err != nil {
		return 0, err
	}
	return n, incomplete
}
