package wal

import (
	"encoding/binary"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/raft"
)

// An Owner identifies the member that a log belongs to. It is stored in every file header and in
// the origin file. The log records a member's votes and acknowledgements, so a member running on
// another's log would unknowingly break its promises (Raft §5.2, §5.4).
type Owner struct {
	Cluster raft.ClusterID
	Node    uint64
}

func (o Owner) String() string { return fmt.Sprintf("node %d of cluster %s", o.Node, o.Cluster) }

const ownerSize = 24

// encode writes the cluster ID and then the node ID to b.
func (o Owner) encode(b []byte) {
	copy(b[:16], o.Cluster[:])
	binary.LittleEndian.PutUint64(b[16:ownerSize], o.Node)
}

func decodeOwner(b []byte) Owner {
	return Owner{Cluster: raft.ClusterID(b[:16]), Node: binary.LittleEndian.Uint64(b[16:])}
}

// An OwnerError reports that a log belongs to another member. The files are left unchanged.
type OwnerError struct {
	Dir  string
	Has  Owner // the log's actual owner
	Want Owner // Options.Owner
}

func (e *OwnerError) Error() string {
	return fmt.Sprintf("wal: the log in %s belongs to %s, not to %s", e.Dir, e.Has, e.Want)
}

// Owner returns the log's owner: Options.Owner, or the existing owner if the log was adopted.
func (l *Log) Owner() Owner { return l.owner }

// checkOwner determines the log's owner, on which all files must agree. It runs before the
// directory is modified or any records are read, so that another member's log is never reported as
// corrupt because of its records.
func (l *Log) checkOwner(files []*logFile) error {
	l.owner = l.opts.Owner
	if len(files) == 0 {
		return nil
	}
	has := files[0].hdr.owner
	for _, f := range files[1:] {
		if f.hdr.owner == has {
			continue
		}
		if f.hdr.owner == l.opts.Owner {
			f, has = files[0], f.hdr.owner // blame the file that does not belong to the expected owner
		}
		return f.corruptError(ownerOffset, "the file belongs to the log of %s, but is in the log of %s; %s", f.hdr.owner, has,
			remedy)
	}
	if l.origin.id > 0 && l.origin.owner != has {
		f := &logFile{path: path.Join(l.opts.Dir, originName)}
		return f.corruptError(int64(l.origin.slot*originSlot+originOwnerOffset),
			"the file belongs to the log of %s, but is in the log of %s; %s", l.origin.owner, has, remedy)
	}
	l.owner = has
	if has != l.opts.Owner && !l.opts.Adopt {
		return l.ownerError()
	}
	return nil
}

// checkAdopted rejects another owner's log if it has ever held an entry or a vote. It runs after
// the records are replayed.
func (l *Log) checkAdopted() error {
	if l.owner == l.opts.Owner || (l.index.next == 1 && l.index.hard == raft.HardState{}) {
		return nil
	}
	return l.ownerError()
}

func (l *Log) ownerError() error {
	return &OwnerError{Dir: l.opts.Dir, Has: l.owner, Want: l.opts.Owner}
}
