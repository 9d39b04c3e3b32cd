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

// At the end of a run, a new cluster is created from a disk copied during the faults, as `scribe
// recover` does with the last surviving disk. The copy lacks later writes and accepts different
// writes in their place. It may therefore sign under the old origin only if an operator supplies
// the newest checkpoint and the copy contains every entry that the checkpoint covers.

// copyDisk saves a copy of a member's disk during the run.
func (s *signatures) copyDisk() {
	if r := s.w.pickRunning(); r != nil && s.w.isMember(r) && !r.hasBitRot && !r.disk.bad.active && !r.node.Driver().Probe().Rebuilding && r.node.Driver().Probe().Last > 0 {
		copied := r.disk.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		if isRecoverable(copied) {
			s.copied, s.copiedFrom = copied, r.id
			return
		}
	}
	if s.w.faults {
		s.w.runAfter(time.Second, s.copyDisk)
	}
}

// isRecoverable reports whether a cluster can be recovered from a disk. Recovery correctly rejects
// two kinds of disks: those installing a snapshot and those without a durable entry.
func isRecoverable(disk vfs.FS) bool {
	_, installs, _ := ledger.ReadInstallation(disk, dataDir)
	log, err := wal.Inspect(wal.InspectOptions{FS: disk, Dir: path.Join(dataDir, identity.LogDir)})
	return !installs && (err != nil || log.Last > 0)
}

// checkRecovery recovers a cluster from the copy and checks its checkpoints.
func (s *signatures) checkRecovery() {
	w := s.w
	if s.copied == nil || w.failed != nil {
		return
	}
	s.copied.SetLimit(0) // the disk may have been full
	r, err := recovery.Prepare(recovery.Options{FS: s.copied, Dir: dataDir, Now: func() time.Time { return time.Unix(0, int64(epoch+w.now)) }})
	if err == nil {
		err = r.Do()
		if closed := r.Close(); err == nil {
			err = closed
		}
	}
	if err != nil {
		w.failf("cannot recover the copy of node %d's disk: %w", s.copiedFrom, err)
		return
	}
	if r.Plan.Nothing {
		return // a sole member; only an operator can distinguish the copy from the original
	}
	w.traceFault("the copy of node %d's disk becomes cluster %s", s.copiedFrom, r.Plan.ClusterID)
	lone := soloNode{w: w, now: time.Unix(0, int64(epoch+w.now))}
	o := node.Options{FS: s.copied, Dir: dataDir, NodeID: s.copiedFrom, RaftAddr: address(s.copiedFrom, "raft"), Manual: true,
		Seed: w.cfg.Seed | 1, WAL: wal.Options{FileBytes: w.plan.LogBytes, SpareFiles: 1}, Now: lone.clock, Signing: signerOptions(s.copied)}
	if s.rand.IntN(2) == 0 {
		o.Signing.LastCheckpoint = s.last.Note
	}
	if lone.n, err = node.Open(o); err != nil {
		w.failf("recovered node %d cannot start: %w", s.copiedFrom, err)
		return
	}
	lone.writeKey("survived")
	lone.checkSigning()
	if err := lone.n.Close(); err != nil {
		w.failf("closing the recovered node: %w", err)
	}
}

// A soloNode is a single-node cluster, separate from the world's cluster.
type soloNode struct {
	w   *World
	n   *node.Node
	now time.Time
}

var soloSteps = node.AllSteps().Without("compact", "fetch", "serve", "tier", "backfill", "scrub")

func (l *soloNode) clock() time.Time { return l.now }

// runUntil steps the node and advances its clock until the condition holds.
func (l *soloNode) runUntil(what string, holds func() bool) {
	for range 1000 {
		for worked := true; worked; {
			var err error
			if worked, err = soloSteps.Run(l.n); err != nil {
				l.w.failf("the solo node fails: %w", err)
				return
			}
		}
		if holds() {
			return
		}
		l.now = l.now.Add(heartbeat)
		if err := l.n.Driver().Tick(); err != nil {
			l.w.failf("the solo node fails: %w", err)
			return
		}
	}
	l.w.failf("the solo node does not %s: %+v, %+v", what, l.n.Status(), l.n.SigningStatus())
}

// writeKey writes a key and returns its seq.
func (l *soloNode) writeKey(key string) (seq uint64) {
	var write *node.Pending
	l.runUntil("accept a write", func() bool {
		if write == nil {
			write = l.n.Driver().Begin(&ledger.Command{Principal: "heal", Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte("yes")}}},
				time.Time{})
		}
		receipt, err, done := write.Outcome()
		seq = receipt.FirstSeq
		if done && err != nil {
			write = nil
		}
		return done && err == nil
	})
	return seq
}

// checkSigning waits for the node to sign its ledger and checks the result against all checkpoints
// served earlier.
func (l *soloNode) checkSigning() {
	if l.w.failed != nil {
		return
	}
	var now *sign.State
	l.runUntil("sign", func() bool {
		now = l.n.Ledger().Signing()
		return now != nil && !now.Inherited(l.n.ClusterID()) && now.Shown.Size == l.n.Ledger().NextSeq()
	})
	if l.w.failed != nil {
		return
	}
	err := l.w.signatures.verifyAndRecord(now.Shown, l.n.Ledger())
	if err == nil {
		err = l.w.signatures.checkLedger(l.n.Ledger())
	}
	if err != nil {
		l.w.failf("successor cluster %s: %w", l.n.ClusterID(), err)
	}
}
