package bulk

import (
	"context"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
)

// maxRejected is the number of rejected records after which an import aborts. Each of them is
// reported.
const maxRejected = 100

// Duplicates selects among different records with the same key. The zero value makes them an error.
type Duplicates string

const (
	First Duplicates = "first"
	Last  Duplicates = "last"
)

// Observer receives notes and progress from an import or export. Its functions may be nil.
type Observer struct {
	Note     func(string)                          // reports assumptions and skipped or rejected records
	Progress func(stage string, done, total int64) // in records; total is -1 if unknown

	// FileProgress replaces Progress while a file of known size is read. Its unit is unspecified.
	FileProgress func(name string, done, total int64)
}

func (o Observer) notef(format string, args ...any) {
	if o.Note != nil {
		o.Note(fmt.Sprintf(format, args...))
	}
}

// beginStage returns a function to call for each record of a stage.
func (o Observer) beginStage(name string, total int64) (step func(size int)) {
	done, work := int64(0), 0
	return func(size int) {
		done, work = done+1, work+itemOverhead+size
		if o.Progress != nil && (done == 1 || work > 256<<10) {
			o.Progress(name, done, total)
			work = 0
		}
	}
}

// ImportOptions configures Import.
type ImportOptions struct {
	Observer
	File         datafile.ReadOptions
	Stdin        io.Reader // read for the name "-"
	Prefix       string    // prepended to every key
	Duplicates   Duplicates
	KeepExisting bool // do not overwrite a key that has a different value
	// IncludeErased also writes the records of erased subjects, and replaces erased values.
	IncludeErased bool
	// Without one of these, or KeepExisting or IncludeErased, a key whose value has expired is an error,
	// except in a log.
	SkipExpired, IncludeExpired bool
	DryRun                      bool // write nothing, but report what would be written
}

// Result counts the records by outcome. After a successful import, the other fields add up to
// Records.
type Result struct {
	Records    int64 `json:"records"`
	Added      int64 `json:"added"`
	Updated    int64 `json:"updated"`
	Deleted    int64 `json:"deleted"`
	Unchanged  int64 `json:"unchanged"`
	Kept       int64 `json:"kept"`       // by KeepExisting
	Duplicates int64 `json:"duplicates"` // skipped in favor of another record with the same key
	Refused    int64 `json:"refused"`
	Erased     int64 `json:"erased,omitempty"`  // skipped, because the subject or the key's value was erased
	Expired    int64 `json:"expired,omitempty"` // by SkipExpired
}

func (r *Result) countWrite(it *item) {
	switch {
	case it.Delete:
		r.Deleted++
	case it.replaces > 0:
		r.Updated++
	default:
		r.Added++
	}
}

// importer is one run of Import.
type importer struct {
	ImportOptions
	c       *client.Client
	names   []string
	input   sorter // all records, sorted by key
	missing sorter // records to write, in input order
	shared  string // longest common prefix of all keys
	planned int64  // writes that reached the last stage
	result  Result

	hasSubjects bool // some record has one
	renewed     int  // planned writes that replace an expired value
	// The number of planned writes that replace an erased value, and the number that encrypt a
	// value which was stored unencrypted.
	revived, encrypted int

	unchecked      []*item // planned writes whose subjects may be erased
	uncheckedBytes int
}

// Import writes the records in the named files and directories, skipping those that the ledger
// already has.
func Import(ctx context.Context, c *client.Client, names []string, o ImportOptions) (Result, error) {
	m := &importer{ImportOptions: o, c: c, names: names}
	m.resetSorters()
	defer m.resetSorters()
	err := m.readInput(ctx)
	if err == nil {
		err = m.flushInput(ctx)
	}
	if err != nil && m.planned == 0 {
		return Result{}, fmt.Errorf("nothing was written: %w", err)
	}
	if m.result.Erased > 0 {
		m.notef("records of erased subjects are skipped (%d); --include-erased writes them again", m.result.Erased)
	}
	if err != nil {
		return m.result, fmt.Errorf("%d of %d writes are confirmed; resolve the error and repeat the command to retry the rest: %w",
			m.result.Added+m.result.Updated+m.result.Deleted, m.planned, err)
	}
	return m.result, nil
}

// resetSorters discards the pending records and their temporary files.
func (m *importer) resetSorters() {
	m.input.close()
	m.missing.close()
	m.input, m.missing = sorter{compare: byKey}, sorter{compare: byOrder}
}

// flushInput compares and writes the records that were read since its last call.
func (m *importer) flushInput(ctx context.Context) error {
	if m.input.count == 0 {
		return nil
	}
	defer m.resetSorters()
	m.result.Records += m.input.count
	hadRepeats := m.hasRepeatedLines()
	if err := m.compareWithLedger(ctx); err != nil {
		return err
	}
	if !hadRepeats && m.hasRepeatedLines() {
		m.notef("the input starts with the same lines as an earlier log, so they count as repeats and are not stored again; " +
			"that is right if the log has grown, but if they are new events, use another --prefix, or put a time or an id in each line")
	}
	m.input.close()
	m.planned += m.missing.count
	return m.writeMissing(ctx)
}

// hasRepeatedLines reports whether lines of a log were skipped because of their content alone.
func (m *importer) hasRepeatedLines() bool {
	return m.File.Log && m.File.Key == nil && m.result.Unchanged+m.result.Duplicates > 0
}

// writeMissing is the last stage.
func (m *importer) writeMissing(ctx context.Context) error {
	step := m.beginStage("writing", m.missing.count)
	var waiting []*item // writes awaiting their results
	var failure, refusal error
	w := m.c.NewWriter(func(out client.Written) error {
		it := waiting[0]
		waiting[0], waiting = nil, waiting[1:]
		step(len(it.Value))
		if out.Err == nil {
			m.result.countWrite(it)
		} else if failure == nil {
			before := m.result.Refused
			failure = m.handleRejection(ctx, it, out.Err)
			if m.result.Refused > before {
				refusal = out.Err
			}
		}
		return failure
	})
	w.UnlessErased = !m.IncludeErased
	w.FlushInterval = -1 // A failed import must not continue in the background.
	err := m.missing.forEachSorted(ctx, func(it *item) error {
		waiting = append(waiting, it)
		return w.Write(ctx, it.batchOp())
	})
	if err != nil {
		return err
	}
	if err := w.Flush(ctx); err != nil {
		return err
	}
	if refusal != nil {
		return fmt.Errorf("the ledger rejected %d records; the last error was: %w", m.result.Refused, refusal)
	}
	return nil
}

// handleRejection counts a write that was not applied. It is not a failure if another run made the
// same write concurrently.
func (m *importer) handleRejection(ctx context.Context, it *item, why error) error {
	if client.IsCode(why, client.CodeSubjectErased) {
		m.result.Erased++
		return nil
	}
	if client.IsCode(why, client.CodePreconditionFailed, client.CodeKeyNotFound, client.CodeValueErased, client.CodeAttemptCancelled) {
		now, err := (&cursor{c: m.c, prefix: it.Key, values: it.Subject != ""}).seekKey(ctx, it.Key)
		if err != nil || m.skipIfSettled(it, now) {
			return err
		}
		why = fmt.Errorf("the key was changed during the import: %w", why)
	}
	m.notef("%s: the key %q was not written: %v", m.describeOrigin(it), it.Key, why)
	m.result.Refused++
	if m.result.Refused == maxRejected {
		return fmt.Errorf("giving up after %d rejections: %w", maxRejected, why)
	}
	return nil
}
