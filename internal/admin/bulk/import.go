package bulk

import (
	"context"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/client"
)

// maxRefused is the number of refusals that are named, and after which an import gives up.
const maxRefused = 100

// Duplicates says which of several different records with one key counts. The zero value makes them an error.
type Duplicates string

const (
	First Duplicates = "first"
	Last  Duplicates = "last"
)

// Observer follows an import or an export. Both functions may be nil.
type Observer struct {
	Note     func(string)                          // is told what was assumed, left out or refused
	Progress func(stage string, done, total int64) // in records; total is -1 where it is not known
}

func (o Observer) notef(format string, args ...any) {
	if o.Note != nil {
		o.Note(fmt.Sprintf(format, args...))
	}
}

// stage returns a function to call for each record of a stage.
func (o Observer) stage(name string, total int64) (step func(size int)) {
	done, work := int64(0), 0
	return func(size int) {
		done, work = done+1, work+itemOverhead+size
		if o.Progress != nil && (done == 1 || work > 256<<10) {
			o.Progress(name, done, total)
			work = 0
		}
	}
}

// ImportOptions say what Import reads and writes.
type ImportOptions struct {
	Observer
	File         ReadOptions
	Stdin        io.Reader // what the name "-" stands for
	Prefix       string    // goes before every key
	Duplicates   Duplicates
	KeepExisting bool // a key that has another value keeps it
	DryRun       bool // nothing is written; the result says what would be
}

// Result counts what became of the records. After an import without an error the others add up to Records.
type Result struct {
	Records    int64 `json:"records"`
	Added      int64 `json:"added"`
	Updated    int64 `json:"updated"`
	Deleted    int64 `json:"deleted"`
	Unchanged  int64 `json:"unchanged"`
	Kept       int64 `json:"kept"`       // by KeepExisting
	Duplicates int64 `json:"duplicates"` // left out for another record with their key
	Refused    int64 `json:"refused"`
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
	input   sorter // all records, by key
	missing sorter // those to write, in the order of the input
	shared  string // the longest prefix of all keys
	result  Result
}

// Import makes the keys in some files and folders hold the values that are given there.
func Import(ctx context.Context, c *client.Client, names []string, o ImportOptions) (Result, error) {
	m := &importer{ImportOptions: o, c: c, names: names, input: sorter{compare: byKey}, missing: sorter{compare: byOrder}}
	defer m.input.close()
	defer m.missing.close()
	err := m.read(ctx)
	if err == nil {
		err = m.compare(ctx)
	}
	if err != nil {
		return Result{}, fmt.Errorf("nothing was written: %w", err)
	}
	m.input.close()
	if err := m.write(ctx); err != nil {
		return m.result, fmt.Errorf("%d of %d writes are confirmed, and the same command tries the rest: %w",
			m.result.Added+m.result.Updated+m.result.Deleted, m.missing.count, err)
	}
	return m.result, nil
}

// write is the last stage.
func (m *importer) write(ctx context.Context) error {
	step := m.stage("writing", m.missing.count)
	var waiting []*item // for their outcomes
	var failure, refusal error
	w := m.c.NewWriter(func(out client.Written) error {
		it := waiting[0]
		waiting[0], waiting = nil, waiting[1:]
		step(len(it.Value))
		if out.Err == nil {
			m.result.countWrite(it)
		} else if failure == nil {
			before := m.result.Refused
			if failure = m.refused(ctx, it, out.Err); m.result.Refused > before {
				refusal = out.Err
			}
		}
		return failure
	})
	err := m.missing.drain(ctx, func(it *item) error {
		waiting = append(waiting, it)
		return w.Write(ctx, it.op())
	})
	if err == nil {
		err = w.Flush(ctx)
	}
	if err == nil && refusal != nil {
		err = fmt.Errorf("the ledger has refused %d, the last one thus: %w", m.result.Refused, refusal)
	}
	return err
}

// refused counts a write that was not applied. That is no failure where another run has made the same write meanwhile.
func (m *importer) refused(ctx context.Context, it *item, why error) error {
	if client.IsCode(why, client.CodePreconditionFailed, client.CodeKeyNotFound) {
		now, err := (&cursor{c: m.c, prefix: it.Key}).seek(ctx, it.Key)
		if err != nil || m.settled(it, now) {
			return err
		}
		why = fmt.Errorf("it was changed during the import: %w", why)
	}
	m.notef("%s: the key %q is not written: %v", m.place(it), it.Key, why)
	if m.result.Refused++; m.result.Refused == maxRefused {
		return fmt.Errorf("giving up after %d refusals: %w", maxRefused, why)
	}
	return nil
}
