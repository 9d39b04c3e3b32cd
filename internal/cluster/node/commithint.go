package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	commitHintName = "COMMIT"
	// commitHintInterval is the minimum time between two writes of the file.
	commitHintInterval = 250 * time.Millisecond

	commitHintMagic = "SCRIBWLC"
	commitHintBytes = 48
)

// commitHint maintains the COMMIT file, which records a recent commit index.
//
// The log records the commit index only together with other data, because a separate sync would
// slow down every write. After a restart, the last writes before an idle period would therefore not
// be known to be committed until a leader confirms them, and an isolated node has no leader. The
// COMMIT file closes this gap. It is written a few times per second and never synced, and it is
// trusted only if the log contains exactly the entry that it names. An outdated file is harmless,
// because a committed entry stays committed.
type commitHint struct {
	opts        *Options
	log         *wal.Log
	descriptors *descriptorMonitor
	identity    *datadir.Dir
	jobs        *condition.Jobs

	// Owned by the log writer, and by Close once the log writer has stopped.
	file      vfs.File // nil before the first write
	index     uint64   // the index in the file
	writtenAt time.Time
}

// isDue reports whether index is newer than the file and the rate limit allows a write.
func (h *commitHint) isDue(index uint64, now time.Time) bool {
	return index > h.index && (now.Sub(h.writtenAt) >= commitHintInterval || now.Before(h.writtenAt))
}

// write records that index is committed. A failure is only a notice, because a missing hint is
// harmless.
func (h *commitHint) write(index uint64, now time.Time) {
	h.writtenAt = now
	term, err := h.log.Term(index)
	if err != nil {
		return // the entry is already in a segment
	}
	cluster, err := raft.ParseClusterID(h.identity.Record.ClusterID)
	if err == nil && h.file == nil {
		h.file, err = openOrCreate(h.opts.FS, path.Join(h.opts.Dir, commitHintName))
	}
	if err == nil {
		_, err = h.file.WriteAt(encodeCommitHint(cluster, raft.Position{Index: index, Term: term}), 0)
	}
	h.jobs.Record(commitHintJob, now, err)
	if err != nil {
		h.opts.Logger.Debug("failed to write the commit hint", "error", err)
		return
	}
	h.index = index
}

// readCommitIndex returns the highest index that is known to be committed, according to the log or
// the file.
func (h *commitHint) readCommitIndex(cluster raft.ClusterID) (uint64, error) {
	known := h.log.HardState().Commit
	name := path.Join(h.opts.Dir, commitHintName)
	b, err := vfs.ReadFile(h.descriptors.waitingFS(), name, commitHintBytes)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrTooLarge) {
		return known, nil
	}
	if err != nil {
		return known, fmt.Errorf("read %s: %w", name, err)
	}
	at, ok := decodeCommitHint(cluster, b)
	if !ok || at.Index <= known {
		return known, nil
	}
	if term, err := h.log.Term(at.Index); err != nil || term != at.Term {
		return known, nil
	}
	return at.Index, nil
}

// encodeCommitHint returns the file content that marks the entry at the given position, and all
// earlier entries, as committed.
func encodeCommitHint(cluster raft.ClusterID, at raft.Position) []byte {
	b := append(make([]byte, 0, commitHintBytes), commitHintMagic...)
	b = append(b, cluster[:]...)
	b = binary.LittleEndian.AppendUint64(b, at.Index)
	b = binary.LittleEndian.AppendUint64(b, at.Term)
	return binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b))
}

// decodeCommitHint decodes the file. ok is false if the file is empty or torn, or belongs to
// another cluster.
func decodeCommitHint(cluster raft.ClusterID, b []byte) (at raft.Position, ok bool) {
	if len(b) != commitHintBytes {
		return at, false
	}
	at.Index, at.Term = binary.LittleEndian.Uint64(b[24:]), binary.LittleEndian.Uint64(b[32:])
	return at, string(b) == string(encodeCommitHint(cluster, at))
}

func openOrCreate(fsys vfs.FS, name string) (vfs.File, error) {
	f, err := fsys.OpenRW(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = fsys.Create(name)
	}
	return f, err
}
