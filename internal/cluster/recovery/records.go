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

// liveRecords tracks which log records are current. The log is append-only: when a new leader
// overwrites an index, the new record supersedes the older records for that and all later indexes
// (Raft §5.3). A record is identified by its ordinal, its position among all entry records.
type liveRecords struct {
	owner   wal.Owner
	first   uint64       // the index of records[0]
	records []int        // ordinal of the current record, by index
	members []raft.Entry // the current configuration entries
}

// readLog reads the whole log. Corruption is an error, because it is impossible to tell what was
// lost.
func (l *liveRecords) readLog(fsys vfs.FS, dir string) (*wal.Inspection, error) {
	ordinal := 0
	visit := func(r *wal.Record) error {
		if len(l.records) == 0 || r.Index < l.first || r.Index > l.first+uint64(len(l.records)) {
			l.first, l.records = r.Index, nil // the log starts, or restarts after a snapshot
		}
		l.records = append(l.records[:r.Index-l.first], ordinal)
		l.members = slices.DeleteFunc(l.members, func(e raft.Entry) bool { return e.Index >= r.Index })
		if r.Kind == raft.EntryMembers {
			l.members = append(l.members, raft.Entry{Index: r.Index, Term: r.Term, Data: slices.Clone(r.Data)})
		}
		ordinal++
		return nil
	}
	in, err := l.inspectLog(fsys, dir, visit)
	if err != nil {
		return nil, err
	}
	if len(in.Faults) > 0 {
		f := in.Faults[0]
		if f.Err != nil {
			return nil, f.Err
		}
		return nil, &vfs.CorruptError{File: f.File, Offset: f.Offset, Reason: f.Reason + "; run scribe fsck to see what is lost; recover another " +
			"member, or restore the ledger from its archive"}
	}
	if len(in.Files) == 0 {
		return nil, refusedError("the log directory %s is empty", identity.LogDir)
	}
	if in.Owner != l.owner {
		return nil, refusedError("the log belongs to %s, but %s specifies %s", in.Owner, identity.FileName, l.owner)
	}
	return in, nil
}

// visitEntries calls visit for every entry record in write order, including superseded ones.
func (l *liveRecords) visitEntries(fsys vfs.FS, dir string, visit func(*wal.Record) error) error {
	_, err := l.inspectLog(fsys, dir, visit)
	return err
}

func (l *liveRecords) inspectLog(fsys vfs.FS, dir string, visit func(*wal.Record) error) (*wal.Inspection, error) {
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

// isLive reports whether the record with that ordinal is the current one for its index.
func (l *liveRecords) isLive(index uint64, ordinal int) bool {
	return index >= l.first && index-l.first < uint64(len(l.records)) && l.records[index-l.first] == ordinal
}
