package lake

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A resumed export must know the subjects of its earlier rows, to decide which erasures concern it.
// The node's subject index could answer that, but cannot prove that a subject has no value, so a node
// could hide an erasure from a verified export. The subjects therefore come from the export's own files.
//
// Reading all files would make each run slower than the last, and a list in every file would dwarf
// the small ones. A file therefore lists the subjects so far only once the files since the previous
// list are more work to read than a new list. That work is called the backlog, and is counted in rows.
const (
	backlogPerFile    = 16384   // opening a file costs as much as reading this many rows
	backlogPerSubject = 16      // a list is due when the backlog has this many rows for each subject
	maxListedSubjects = 1 << 22 // keeps the metadata well below the 100 MB that readers accept
)

// isListDue reports whether a file should list the subjects. The backlog includes that file.
func isListDue(subjects int, backlog int64) bool {
	return subjects <= maxListedSubjects && backlog >= int64(subjects)*backlogPerSubject
}

// readSubjects adds the subjects of all values in files to subjects, and returns the backlog.
func readSubjects(ctx context.Context, store objstore.Store, files []objstore.Object, subjects history.SubjectSet) (int64, error) {
	var backlog int64
	for _, o := range slices.Backward(files) {
		var rows int64
		var isComplete bool
		err := retry.Do(ctx, func(ctx context.Context) error {
			f, s, err := openFile(ctx, store, o)
			if err != nil {
				return err
			}
			rows = f.NumRows()
			isComplete = s.Subjects != nil || !s.HasSubjects
			if isComplete {
				return subjects.AddEncoded(s.Subjects)
			}
			return scanSubjects(f, subjects)
		})
		if err != nil {
			return 0, fmt.Errorf("reading the subjects of %s in %s: %w", o.Key, store.Name(), err)
		}
		if isComplete {
			break
		}
		backlog += backlogPerFile + rows
	}
	return backlog, nil
}

// scanSubjects adds the subjects of a file's values to subjects. It reads only two columns.
func scanSubjects(f *parquet.File, subjects history.SubjectSet) error {
	type subjectRow struct {
		Op        string `parquet:"op"`
		SubjectID string `parquet:"subject_id,optional"`
	}
	reader := parquet.NewGenericReader[subjectRow](f)
	defer reader.Close()
	rows := make([]subjectRow, bufferedRows)
	for left := f.NumRows(); left > 0; {
		wanted := int(min(left, bufferedRows))
		n, err := reader.Read(rows[:wanted])
		if n < wanted { // the last rows come with io.EOF, so only their number shows a failure
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
		for _, row := range rows[:n] {
			if err := subjects.AddRow(row.Op, row.SubjectID); err != nil {
				return err
			}
		}
		left -= int64(n)
	}
	return nil
}
