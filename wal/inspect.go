package wal

import (
	"fmt"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// InspectOptions configures Inspect.
type InspectOptions struct {
	// FS is the file system. It is required.
	FS vfs.FS
	// Dir is the log directory. It is required.
	Dir string
	// Owner is the expected owner. If nil, the owner in the origin file or the first header is
	// used.
	Owner *Owner
	// Visit, if set, is called for every readable record in log order. Record.Data is valid only
	// during the call. If Visit returns an error, Inspect stops and returns it.
	Visit func(*Record) error
	// Progress, if set, is called with the number of additional bytes inspected.
	Progress func(bytes int64)
}

// An Inspection describes the contents of a log directory.
type Inspection struct {
	Owner   Owner
	Origin  uint64       // oldest file in use according to the origin file, or 0 if unknown
	Files   []FileReport // files in use, by ascending ID
	Trimmed []string     // log files older than Origin, waiting to be recycled
	Spares  []string
	Foreign []string // files that do not belong to the log

	First uint64 // index of the oldest live entry, or Last+1 if there is none
	Last  uint64
	Hard  raft.HardState
	// Tail describes how the last file ends. None of its values indicates corruption.
	Tail   Tail
	Faults []Fault

	line logIndex
}

// A FileReport describes one log file.
type FileReport struct {
	Name      string
	ID        uint64
	Bytes     int64
	Restart   bool   // the log restarts here and older files are obsolete
	FirstNext uint64 // index of the first entry to be written to this file
	Entries   uint64 // number of live entries
	First     uint64 // first live entry, or 0 if there is none
	Last      uint64
	Used      int64 // end offset of the last batch
	Hard      raft.HardState
	Damaged   bool
}

// Tail describes the bytes after the last batch of a log.
type Tail uint8

const (
	// TailClean means that only zeros follow the last batch.
	TailClean Tail = iota
	// TailOld means that the last batch is followed by bytes that belong to no batch, left by a
	// recycled file's earlier use or by a torn write.
	TailOld
	// TailTorn means that the last batch is followed by the start of an unacknowledged batch.
	TailTorn
)

// String returns a description of the tail.
func (t Tail) String() string {
	switch t {
	case TailOld:
		return "old bytes"
	case TailTorn:
		return "torn"
	}
	return "clean"
}

// A Fault is a problem found in a log.
type Fault struct {
	File      string
	Offset    int64
	Reason    string
	FirstLost uint64 // first unreadable entry; 0 if none or unknown
	LastLost  uint64
	Err       error // error accessing the file; nil if the fault is in its contents
}

// Inspect reads a log directory as Open does, but reports problems instead of repairing them and
// continues past corruption. It writes nothing. If appends are running concurrently, it may see a
// torn tail or a file that was just recycled.
//
// Like an open log, it uses 12 bytes of memory per entry. It maps one file at a time.
func Inspect(o InspectOptions) (*Inspection, error) {
	in := &inspector{opts: o, out: &Inspection{}}
	names, err := o.FS.List(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("wal: list %s: %w", o.Dir, err)
	}
	used, haveOrigin := in.classifyNames(names)
	if haveOrigin {
		used = in.readOrigin(used)
	}
	in.checkNames(used, haveOrigin)
	files := in.readHeaders(used)
	in.checkOwners(files)
	in.out.line.next = 1
	for i, f := range files {
		if err := in.inspectFile(files, i, f); err != nil {
			return nil, err
		}
	}
	in.finish()
	return in.out, nil
}

// Term returns the term of a live entry.
func (in *Inspection) Term(index uint64) (uint64, bool) {
	if in.line.checkRange(index, index+1) != nil {
		return 0, false
	}
	i := in.line.findFile(index)
	if i == len(in.line.files) || !in.line.files[i].span.contains(index) {
		return 0, false // in a hole
	}
	return in.line.files[i].span.term(index), true
}
