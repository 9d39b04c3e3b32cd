package lake

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Options configures Export.
type Options struct {
	history.Options
	// NewOrigin is the origin of a restored or failed-over ledger that may continue the export.
	NewOrigin string
	FileBytes int64                                 // uncompressed size after which the next batch starts a new file; 0 means 128 MiB
	Progress  func(stage string, done, total int64) // in entries; may be nil
}

// A Result describes what one run has added.
type Result struct {
	Records  int64  `json:"records"`
	Files    int    `json:"files"`
	TreeSize uint64 `json:"tree_size"` // of the checkpoint up to which the ledger was read
	Verified bool   `json:"verified"`
}

// An exporter is one run of Export.
type exporter struct {
	o       Options
	store   objstore.Store
	reader  *history.Reader
	state   state       // of the file being written
	file    *fileWriter // nil until that file has a row
	batch   int64       // of the last row
	backlog int64       // of the files since the last one that lists the subjects
	result  Result
}

// Export adds the rows that store does not have yet. After an error, the files that were completed
// remain, and another run continues after them.
func Export(ctx context.Context, c *client.Client, store objstore.Store, o Options) (Result, error) {
	// The checkpoint is read second, so that it is not older than a file of a concurrent run.
	files, last, err := readLastState(ctx, store)
	if err != nil {
		return Result{}, err
	}
	reader, err := history.NewReader(ctx, c, o.Options)
	if err != nil {
		return Result{}, err
	}
	x := &exporter{o: o, store: store, reader: reader, state: newState(reader, len(c.Verifiers()) > 0)}
	if last != nil {
		if err := x.state.checkFollows(ctx, c, last, o.NewOrigin); err != nil {
			return Result{}, fmt.Errorf("cannot continue the export in %s: %w", store.Name(), err)
		}
		if err := x.resume(ctx, files, last); err != nil {
			return Result{}, err
		}
	}
	x.result = Result{TreeSize: reader.Checkpoint.Size, Verified: x.state.Verified}
	defer x.discardFile()
	err = reader.ForEach(ctx, func(row history.Row) error { return x.addRow(ctx, row) })
	if err != nil {
		return x.result, err
	}
	if x.file != nil {
		err = x.publishFile(ctx)
	}
	return x.result, err
}

// resume makes the run continue after files, of which last is the newest metadata.
func (x *exporter) resume(ctx context.Context, files []objstore.Object, last *state) (err error) {
	x.state.Part = last.Part + 1
	x.state.Plain = last.Plain
	x.state.ExactNulls = last.ExactNulls
	x.reader.Cursor = last.Cursor
	var fault string
	switch {
	case !last.Plain:
		fault = "from which Spark can silently read wrong values"
	case !last.ExactNulls:
		fault = "which can have empty values in place of nulls, and the erasures of subjects outside the prefix"
	}
	if fault != "" && x.o.Note != nil {
		x.o.Note(fmt.Sprintf("%s has files from an earlier version of scribe, %s; export again to a new destination", x.store.Name(), fault))
	}
	if last.HasSubjects {
		x.backlog, err = readSubjects(ctx, x.store, files, x.reader.Subjects)
	}
	return err
}

func (x *exporter) addRow(ctx context.Context, row history.Row) error {
	if x.file != nil && x.file.size >= cmp.Or(x.o.FileBytes, 128<<20) && row.Batch != x.batch {
		if err := x.publishFile(ctx); err != nil {
			return err
		}
	}
	if x.file == nil {
		x.file = newFileWriter()
	}
	if x.o.Progress != nil && x.file.count%1024 == 0 {
		x.o.Progress("writing", row.Seq, int64(x.result.TreeSize))
	}
	x.batch = row.Batch
	return x.file.add(row)
}

func (x *exporter) publishFile(ctx context.Context) error {
	defer x.discardFile()
	x.state.Cursor = x.reader.Cursor
	x.state.Subjects = nil
	x.backlog += backlogPerFile + x.file.count
	if isListDue(len(x.reader.Subjects), x.backlog) {
		x.state.Subjects = x.reader.Subjects.Encode()
		x.backlog = 0
	}
	body, err := x.file.finish(&x.state)
	if err != nil {
		return err
	}
	name := fileName(x.state.Part)
	err = retry.Do(ctx, func(ctx context.Context) error {
		_, _, err := objstore.PutSame(ctx, x.store, name, body, objstore.PutOptions{})
		return err
	})
	if errors.Is(err, objstore.ErrChanged) {
		return fmt.Errorf("another export has written %s in %s; nothing is duplicated, and the next run continues after it", name, x.store.Name())
	} else if err != nil {
		return err
	}
	x.state.Part++
	x.result.Files++
	x.result.Records += x.file.count
	return nil
}

func (x *exporter) discardFile() {
	if x.file != nil {
		x.file.out.Close()
		x.file = nil
	}
}
