package node

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// backupTimeQuery asks a member for the time of the last backup, in the format of the file.
	backupTimeQuery = "backup-time"
	// backupTimeTicks is the number of heartbeats between two rounds of queries, and the timeout of each.
	backupTimeTicks = 50
)

// backupTime is the cluster time at which the last backup was completed. It is not in the log, because
// recording it there would give each backup of an idle ledger something new to copy. Instead, every
// member adopts the latest time that another one knows, and keeps it in a file.
type backupTime struct {
	micros atomic.Int64 // 0 if no backup is known

	mu    sync.Mutex // held while micros or the file is changed
	saved int64      // the time in the file

	wakeup chan struct{} // signaled by the result of a query; capacity 1

	// Owned by the caller of shareBackupTime.
	queries []*pendingQuery // of the round in flight
	latest  time.Time       // the latest result of that round
	timer   stepwise.Timer  // ends the round in flight, or else starts the next round
}

// RecordBackup notes that a backup was completed just now.
func (n *Node) RecordBackup() { n.advanceBackupTime(n.clock.timeOfDay()) }

// lastBackup returns the time and the age of the last backup, or zero values if none is known. A
// backup from before a recovery does not count, because its location rejects this cluster.
func (n *Node) lastBackup() (at time.Time, age time.Duration) {
	if micros := n.backupTime.micros.Load(); micros != 0 && !n.predatesDisaster(micros) {
		at = time.UnixMicro(micros).UTC()
		age = max(n.clock.timeOfDay().Sub(at), 0)
	}
	return at, age
}

// advanceBackupTime adopts at if it is the latest time, and saves the result. A time in the future
// comes from a wrong clock and would hide missed backups, so it is ignored, or replaced if it is this
// node's.
func (n *Node) advanceBackupTime(at time.Time) {
	b, now := &n.backupTime, n.clock.timeOfDay()
	b.mu.Lock()
	defer b.mu.Unlock()
	micros, limit := b.micros.Load(), now.Add(clock.Tolerance).UnixMicro()
	if micros > limit {
		micros = now.UnixMicro()
	}
	if at.UnixMicro() <= limit {
		micros = max(micros, at.UnixMicro())
	}
	b.micros.Store(micros)
	if micros == b.saved || n.Err() != nil {
		return
	}
	err := vfs.WriteFileAtomic(n.opts.FS, n.opts.Dir, identity.BackupTimeName, n.encodeBackupTime())
	n.jobs.Record(backupTimeJob, n.opts.Now(), err)
	if err != nil {
		n.opts.Logger.Debug("cannot save the time of the last backup; will retry", "error", err)
		return
	}
	b.saved = micros
}

// encodeBackupTime returns a line in RFC 3339 format, with the zero time if no backup is known.
func (n *Node) encodeBackupTime() []byte {
	at, _ := n.lastBackup()
	return []byte(at.Format(time.RFC3339Nano) + "\n")
}

func parseBackupTime(line []byte) (time.Time, error) {
	return time.Parse(time.RFC3339Nano, strings.TrimSpace(string(line)))
}

// loadBackupTime reads the file.
func (n *Node) loadBackupTime() {
	var at time.Time
	line, err := vfs.ReadFile(n.opts.FS, path.Join(n.opts.Dir, identity.BackupTimeName), 64)
	if err == nil {
		at, err = parseBackupTime(line)
	}
	if err == nil {
		b := &n.backupTime
		b.mu.Lock()
		defer b.mu.Unlock()
		b.saved = max(at.UnixMicro(), 0)
		b.micros.Store(max(b.saved, b.micros.Load()))
	} else if !errors.Is(err, fs.ErrNotExist) {
		n.opts.Logger.Warn("cannot read the time of the last backup", "error", err)
	}
}

// shareBackupTime is the step that starts a round of queries to the other members, or finishes the round
// once all have responded or timed out.
func (n *Node) shareBackupTime() (worked bool) {
	b := &n.backupTime
	isDue := b.timer.IsDue(n.opts.Now())
	if len(b.queries) == 0 {
		if !isDue {
			return false
		}
		n.queryBackupTimes()
		if len(b.queries) == 0 {
			n.finishBackupTimeRound()
		}
		return true
	}
	b.queries = slices.DeleteFunc(b.queries, func(q *pendingQuery) bool {
		line, _, done := q.outcome() // a silent member is asked again
		if at, err := parseBackupTime(line); err == nil && at.After(b.latest) {
			b.latest = at
		}
		return done
	})
	if len(b.queries) > 0 && !isDue {
		return false
	}
	n.finishBackupTimeRound()
	return true
}

func (n *Node) queryBackupTimes() {
	b := &n.backupTime
	b.timer.Set(n.opts.Now(), backupTimeTicks*n.opts.Heartbeat)
	for _, id := range otherMembers(n.status.Load(), n.opts.NodeID) {
		b.queries = append(b.queries, n.queries.begin(id, backupTimeQuery, b.wakeup))
	}
}

func (n *Node) finishBackupTimeRound() {
	b := &n.backupTime
	for _, q := range b.queries {
		q.cancel()
	}
	n.advanceBackupTime(b.latest)
	b.queries, b.latest = nil, time.Time{}
	b.timer.Set(n.opts.Now(), backupTimeTicks*n.opts.Heartbeat)
}
