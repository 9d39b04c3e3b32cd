package recovery

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options describes a recovery.
type Options struct {
	FS  vfs.FS
	Dir string
	// Members are the remaining members at their current addresses. If empty, only this directory's
	// node remains.
	Members []bootstrap.InitialMember
	// FromCopy indicates that the directory was restored from an old copy. Then even a cluster's
	// only member is recovered, because it may have signed entries that the copy lacks. The former
	// signing key never endorses the new origin of a copy, and a copy fences no member.
	FromCopy bool
	// Now returns the time of day. The default is time.Now.
	Now func() time.Time
}

// A Recovery is a locked directory with a recovery plan.
type Recovery struct {
	Survivor *Survivor
	Plan     *Plan

	opts Options
	id   *identity.Record // the file's current content; Survivor holds the original
	lock io.Closer
}

// Prepare locks and reads a directory and plans its recovery. It changes only the lock file. The
// caller must close the result. It returns *identity.RefusedError, *vfs.CorruptError, vfs.ErrLocked
// or a file system error.
func Prepare(opts Options) (_ *Recovery, err error) {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	r := &Recovery{opts: opts}
	defer func() {
		nameDirectory(err, opts.Dir)
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	// avoid creating a lock file in an unrelated directory
	if _, err := readRecoverable(opts.FS, opts.Dir); err != nil {
		return nil, err
	}
	if r.lock, err = opts.FS.Lock(path.Join(opts.Dir, identity.LockName)); err != nil {
		return nil, err
	}
	if r.Survivor, err = loadSurvivor(opts.FS, opts.Dir); err != nil {
		return nil, err
	}
	id := r.Survivor.Identity
	r.id = &id
	at, _ := identity.ReadLocation(opts.FS, opts.Dir) // the node reports an invalid file when it starts
	r.Survivor.fromCopy, r.Survivor.isKnownCopy = opts.FromCopy, at != nil && at.IsCopyIn(id.ClusterID)
	pulses, _ := identity.ReadPulses(opts.FS, opts.Dir) // without its pulse, fewer members can object to a copy
	r.Survivor.pulse = pulses.Of(id.NodeID, id.Instance)
	r.Plan, err = makePlan(r.Survivor, bootstrap.NewPlan(opts.Members, merkle.Hash{}).Members, identity.NewClusterID(identity.SystemRand()))
	if err != nil {
		return r, err
	}
	if f := id.Fenced; f != nil {
		r.Plan.Notes = append(r.Plan.Notes, fencedNote(f))
	}
	return r, nil
}

// nameDirectory completes an *identity.RefusedError that names no directory.
func nameDirectory(err error, dir string) {
	if refusal, ok := errors.AsType[*identity.RefusedError](err); ok && refusal.Dir == "" {
		refusal.Dir = dir
	}
}

func fencedNote(f *identity.Failover) string {
	advice := "use scribe region failback, unless that cluster is lost too"
	if f.IsRecovery {
		advice = "if that cluster is a rehearsal, use scribe recover --unfence instead"
	}
	return fmt.Sprintf("this node is fenced, and a recovery lifts the fence: the ledger continued as cluster %s; %s", f.Cluster, advice)
}

// Do executes the plan. After an error, either the directory is unchanged or the recovery is
// already committed. The next recovery or node start completes a committed recovery.
func (r *Recovery) Do() error {
	unfinished := r.id.Unfinished()
	if r.Plan.Nothing && !unfinished {
		return nil
	}
	if r.Plan.entry == nil && !unfinished {
		return r.commitIdentity()
	}
	log, err := r.openLog()
	if err != nil {
		return err
	}
	if !unfinished {
		err = r.commitIdentity()
	}
	if err == nil {
		err = r.id.FinishRecovery(r.opts.FS, r.opts.Dir, log)
	}
	return errors.Join(err, log.Close())
}

// commitIdentity writes the new identity.
func (r *Recovery) commitIdentity() error {
	next := r.id.Recover(r.Plan.ClusterID, r.Plan.moved, r.Plan.entry)
	next.Recovered.Endorsement = r.Plan.endorsement
	if r.Survivor.isCopy() {
		// This also withdraws an earlier recovery of the copy that lacked Options.FromCopy.
		next.Recoveries = nil
	}
	if fence := r.Plan.fence; fence != nil {
		fence.Time = r.opts.Now().UTC()
		next.AddRecovery(fence)
	}
	if err := next.Write(r.opts.FS, r.opts.Dir); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	r.id = next
	return nil
}

// openLog opens the write-ahead log and reserves space for the recovery's membership entry. It runs
// before the recovery is committed, so that a full disk stops the recovery before that point.
func (r *Recovery) openLog() (*wal.Log, error) {
	owner, err := r.id.LogOwner()
	if err != nil {
		return nil, err
	}
	log, err := wal.Open(wal.Options{FS: r.opts.FS, Dir: path.Join(r.opts.Dir, identity.LogDir), Owner: owner, SpareFiles: keepSpares,
		FileBytes: r.Survivor.fileBytes})
	if err != nil {
		return nil, err
	}
	entry := r.Plan.entry
	if r.id.Unfinished() {
		entry = r.id.Recovered.Entry
	}
	if log.Capacity() < wal.BatchBytes([]raft.Entry{{Data: entry.Members}}) {
		if err := log.Prepare(); err != nil {
			return nil, errors.Join(fmt.Errorf("reserve space in the log: %w", err), log.Close())
		}
	}
	return log, nil
}

// keepSpares is the number of recyclable spare log files that a recovery preserves.
const keepSpares = 64

// Close unlocks the directory.
func (r *Recovery) Close() error {
	if r.lock == nil {
		return nil
	}
	return r.lock.Close()
}
