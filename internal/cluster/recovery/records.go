package recovery

import (
	"fmt"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// liveRecords says which records of a log still count. A log is only appended to: when a new leader has another entry at an index,
// that entry is a new record, and the older records of this index and of all behind it are void (Raft §5.3). Records are told
// apart by their ordinal, their place among all records of entries from the beginning of the log.
type liveRecords struct {
	owner   wal.Owner
	first   uint64       // the index that records[0] is of
	records []int        // by index: the ordinal of the record that counts
	members []raft.Entry // the configurations among the entries that count
}

// read reads the whole log. Damage in it is an error: what it holds cannot be told from what was lost.
func (l *liveRecords) read(fsys vfs.FS, dir string) (*wal.Inspection, error) {
	ordinal := 0
	visit := func(r *wal.Record) error {
		if len(l.records) == 0 || r.Index < l.first || r.Index > l.first+uint64(len(l.records)) {
			l.first, l.records = r.Index, nil // the log begins, or begins anew behind a snapshot
		}
		l.records = append(l.records[:r.Index-l.first], ordinal)
		l.members = slices.DeleteFunc(l.members, func(e raft.Entry) bool { return e.Index >= r.Index })
		if r.Kind == raft.EntryMembers {
			l.members = append(l.members, raft.Entry{Index: r.Index, Term: r.Term, Data: slices.Clone(r.Data)})
		}
		ordinal++
		return nil
	}
	in, err := l.inspect(fsys, dir, visit)
	if err != nil {
		return nil, err
	}
	if len(in.Faults) > 0 {
		f := in.Faults[0]
		if f.Err != nil {
			return nil, f.Err
		}
		return nil, &vfs.CorruptError{File: f.File, Offset: f.Offset, Reason: f.Reason + "; scribe fsck says what is lost; recover another " +
			"member, or restore the ledger from its archive"}
	}
	if len(in.Files) == 0 {
		return nil, refused("its log, the folder %s, has no file", identity.LogDir)
	}
	if in.Owner != l.owner {
		return nil, refused("its log is that of %s, and its %s says %s", in.Owner, identity.FileName, l.owner)
	}
	return in, nil
}

// visit shows the entries of the log in the order in which they were written, those that do not count any more too.
func (l *liveRecords) visit(fsys vfs.FS, dir string, visit func(*wal.Record) error) error {
	_, err := l.inspect(fsys, dir, visit)
	return err
}

func (l *liveRecords) inspect(fsys vfs.FS, dir string, visit func(*wal.Record) error) (*wal.Inspection, error) {
	in, err := wal.Inspect(wal.InspectOptions{FS: fsys, Dir: path.Join(dir, identity.LogDir), Owner: &l.owner, Visit: func(r *wal.Record) error {
		if r.Type != "entry" || r.Torn {
			return nil
		}
		return visit(r)
	}})
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return in, nil
}

// counts says whether the record with an ordinal holds the entry of its index.
func (l *liveRecords) counts(index uint64, ordinal int) bool {
	return index >= l.first && index-l.first < uint64(len(l.records)) && l.records[index-l.first] == ordinal
}
