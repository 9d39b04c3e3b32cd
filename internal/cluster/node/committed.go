package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// The log says how far it is committed only when something else is written to it, because a sync for that alone would cost
// every write. So the last writes before a quiet moment would not be known as committed after a restart, until a leader says
// so; and a node that is alone has none. The file COMMIT remembers it better: it is written a few times a second, never
// synced, and believed only where the log has that very entry. What was committed stays so, however old the file is.

const (
	committedName = "COMMIT"
	// committedPause is how often the file is written at most.
	committedPause = 250 * time.Millisecond

	committedMagic = "SCRIBWLC"
	committedBytes = 48
)

// committed is what the log writer remembers of the file.
type committed struct {
	file  vfs.File // nil before the first time
	index uint64   // as it stands there
	at    time.Time
}

// encodeCommitted is the content of the file: this entry is committed, and all before it.
func encodeCommitted(cluster raft.ClusterID, at raft.Position) []byte {
	b := append(make([]byte, 0, committedBytes), committedMagic...)
	b = append(b, cluster[:]...)
	b = binary.LittleEndian.AppendUint64(b, at.Index)
	b = binary.LittleEndian.AppendUint64(b, at.Term)
	return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b))
}

// decodeCommitted returns what the file says of this cluster; false for what is torn, another's, or nothing.
func decodeCommitted(cluster raft.ClusterID, b []byte) (at raft.Position, ok bool) {
	if len(b) != committedBytes {
		return at, false
	}
	at.Index, at.Term = binary.LittleEndian.Uint64(b[24:]), binary.LittleEndian.Uint64(b[32:])
	return at, string(b) == string(encodeCommitted(cluster, at))
}

// rememberCommitted writes the file when it is due. For the log writer, which knows whether the log has what is applied: while
// a snapshot is installed it may hold another history there. What goes wrong costs the hint, and nothing else.
func (n *Node) rememberCommitted() {
	c, now, index := &n.writer.committed, n.opts.Now(), n.applier.applied.Load()
	if index <= c.index || now.Sub(c.at) < committedPause && !now.Before(c.at) || n.writer.installs() {
		return
	}
	c.at = now
	term, err := n.log.Term(index)
	if err != nil {
		return // it is in segments
	}
	cluster, err := raft.ParseClusterID(n.identity.ClusterID)
	if err == nil && c.file == nil {
		c.file, err = openOrCreate(n.opts.FS, path.Join(n.opts.Dir, committedName))
	}
	if err == nil {
		_, err = c.file.WriteAt(encodeCommitted(cluster, raft.Position{Index: index, Term: term}), 0)
	}
	if err != nil {
		n.opts.Logger.Debug("how far the log is committed could not be noted", "error", err)
		return
	}
	c.index = index
}

func openOrCreate(fsys vfs.FS, name string) (vfs.File, error) {
	f, err := fsys.OpenRW(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(name)
	}
	return f, err
}

// recallCommitted returns how far the log is known to be committed: what it says itself, or more.
func (n *Node) recallCommitted(cluster raft.ClusterID) (uint64, error) {
	known := n.log.HardState().Commit
	name := path.Join(n.opts.Dir, committedName)
	b, err := vfs.ReadFile(n.waitingFS(), name, committedBytes)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrTooLarge) {
		return known, nil
	}
	if err != nil {
		return known, fmt.Errorf("read %s: %w", name, err)
	}
	at, ok := decodeCommitted(cluster, b)
	if !ok || at.Index <= known {
		return known, nil
	}
	if term, err := n.log.Term(at.Index); err != nil || term != at.Term {
		return known, nil
	}
	return at.Index, nil
}
