package sim

import (
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// In the end another cluster is made out of a disk that was copied while faults struck, as `scribe recover` does with the last one that is
// left. It lacks what was written since, and takes other writes. So it may sign under the old origin only if an operator shows it the newest
// checkpoint that there is, and it has all of that.

// copyDisk keeps a copy of a member's disk from some moment of the run.
func (s *signatures) copyDisk() {
	if r := s.w.victim(); r != nil && s.w.member(r) && !r.rotten && !r.disk.bad.there && !r.node.Probe().Rebuilding && r.node.Probe().Last > 0 {
		copied := r.disk.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		if recoverable(copied) {
			s.copied, s.copiedFrom = copied, r.id
			return
		}
	}
	if s.w.faults {
		s.w.later(time.Second, s.copyDisk)
	}
}

// recoverable is false for the disks that a recovery rightly refuses: one that installs a snapshot, and one with no durable entry yet.
func recoverable(disk vfs.FS) bool {
	_, installs, _ := ledger.ReadInstallation(disk, dataDir)
	log, err := wal.Inspect(wal.InspectOptions{FS: disk, Dir: path.Join(dataDir, identity.LogDir)})
	return !installs && (err != nil || log.Last > 0)
}

// recover makes a cluster of the copy, and checks what it signs.
func (s *signatures) recover() {
	w := s.w
	if s.copied == nil || w.failed != nil {
		return
	}
	s.copied.SetLimit(0) // the disk may have been full
	r, err := recovery.Prepare(recovery.Options{FS: s.copied, Dir: dataDir})
	if err == nil {
		err = r.Do()
		if closed := r.Close(); err == nil {
			err = closed
		}
	}
	if err != nil {
		w.violated("the disk of node %d, as it was once, is not recovered: %w", s.copiedFrom, err)
		return
	}
	if r.Plan.Nothing {
		return // it was alone, and no one but an operator can tell a copy of its disk from the disk itself
	}
	w.tell("the disk of node %d, as it was once, becomes cluster %s", s.copiedFrom, r.Plan.ClusterID)
	lone := lone{w: w, now: time.Unix(0, int64(epoch+w.now))}
	o := node.Options{FS: s.copied, Dir: dataDir, NodeID: s.copiedFrom, RaftAddr: address(s.copiedFrom, "raft"), Manual: true,
		Seed: w.cfg.Seed | 1, WAL: wal.Options{FileBytes: w.plan.LogBytes, SpareFiles: 1}, Now: lone.clock, Signing: keptKeys(s.copied)}
	if s.rand.IntN(2) == 0 {
		o.Signing.LastCheckpoint = s.last.Note
	}
	if lone.n, err = node.Open(o); err != nil {
		w.violated("node %d is recovered, and cannot start: %w", s.copiedFrom, err)
		return
	}
	lone.writes("survived")
	lone.signs()
	if err := lone.n.Close(); err != nil {
		w.violated("the recovered node closes: %w", err)
	}
}

// lone is a node that is the only one of its cluster, beside those of the world.
type lone struct {
	w   *World
	n   *node.Node
	now time.Time
}

func (l *lone) clock() time.Time { return l.now }

// until lets the node work, and time pass, until something holds.
func (l *lone) until(what string, holds func() bool) {
	for range 1000 {
		for worked := true; worked; {
			worked = false
			for _, step := range []func() (bool, error){l.n.Turn, l.n.PersistStep, l.n.ApplyStep, l.n.KeepStep, l.n.FlushStep, l.n.SignStep} {
				did, err := step()
				if err != nil {
					l.w.violated("a node that is alone fails: %w", err)
					return
				}
				worked = worked || did
			}
		}
		if holds() {
			return
		}
		l.now = l.now.Add(heartbeat)
		if err := l.n.Tick(); err != nil {
			l.w.violated("a node that is alone fails: %w", err)
			return
		}
	}
	l.w.violated("a node that is alone does not %s: %+v, %+v", what, l.n.Status(), l.n.SigningStatus())
}

// writes has the node take a write, and returns its place.
func (l *lone) writes(key string) (seq uint64) {
	var write *node.Pending
	l.until("take a write", func() bool {
		if write == nil {
			write = l.n.Begin(&ledger.Command{Principal: "heal", Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte("yes")}}},
				time.Time{})
		}
		receipt, err, done := write.Outcome()
		if seq = receipt.FirstSeq; done && err != nil {
			write = nil
		}
		return done && err == nil
	})
	return seq
}

// signs has the node sign what it has, and holds that against all that was shown.
func (l *lone) signs() {
	if l.w.failed != nil {
		return
	}
	var now *sign.State
	l.until("sign", func() bool {
		now = l.n.Ledger().Signing()
		return now != nil && !now.Inherited(l.n.ClusterID()) && now.Shown.Size == l.n.Ledger().NextSeq()
	})
	if l.w.failed != nil {
		return
	}
	err := l.w.signatures.keep(now.Shown, l.n.Ledger())
	if err == nil {
		err = l.w.signatures.hold(l.n.Ledger())
	}
	if err != nil {
		l.w.violated("cluster %s, which goes on with the ledger: %w", l.n.ClusterID(), err)
	}
}
