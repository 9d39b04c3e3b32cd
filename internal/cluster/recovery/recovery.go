package recovery

import (
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options say what is to be recovered.
type Options struct {
	FS  vfs.FS
	Dir string
	// Members are those that stay, at the addresses that they have now. Empty: only the node of this directory is left.
	Members []bootstrap.Founder
	// FromCopy says that the directory was put back from a copy. Then the only member of a cluster is recovered, too: it may have signed
	// entries that the copy lacks.
	FromCopy bool
}

// Recovery is a directory that is locked, was read and can be recovered.
type Recovery struct {
	Survivor *Survivor
	Plan     *Plan

	opts Options
	id   *identity.Record // as it stands in the file; Survivor has it as it was found
	lock io.Closer
}

// Prepare locks a directory, reads all that a recovery goes by, and plans it. But for the lock it changes nothing. The
// caller closes what it returns. Errors: *identity.RefusedError, *vfs.CorruptError, vfs.ErrLocked, and the file system's.
func Prepare(opts Options) (_ *Recovery, err error) {
	r := &Recovery{opts: opts}
	defer func() {
		var refusal *identity.RefusedError
		if errors.As(err, &refusal) && refusal.Dir == "" {
			refusal.Dir = opts.Dir
		}
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	if _, err := readRecoverable(opts.FS, opts.Dir); err != nil { // else a lock's file would be made in a directory that is none
		return nil, err
	}
	if r.lock, err = opts.FS.Lock(path.Join(opts.Dir, identity.LockName)); err != nil {
		return nil, err
	}
	if r.Survivor, err = look(opts.FS, opts.Dir); err != nil {
		return nil, err
	}
	id := r.Survivor.Identity
	r.id = &id
	r.Survivor.fromCopy = opts.FromCopy
	r.Plan, err = makePlan(r.Survivor, bootstrap.NewPlan(opts.Members, merkle.Hash{}).Founders, identity.DrawCluster(identity.SystemRand()))
	if f := id.Fenced; f != nil && err == nil {
		r.Plan.Notes = append(r.Plan.Notes, fmt.Sprintf("this node is fenced, and a recovery lifts that: the ledger went on as cluster %s; "+
			"unless that is lost too, use scribe region failback", f.Cluster))
	}
	return r, err
}

// Do carries the plan out. After an error the directory is as it was, or is finished by the next recovery or start.
func (r *Recovery) Do() error {
	unfinished := r.id.Unfinished()
	if r.Plan.Nothing && !unfinished {
		return nil
	}
	if r.Plan.entry == nil && !unfinished {
		return r.decide()
	}
	log, err := r.openLog()
	if err != nil {
		return err
	}
	if !unfinished {
		err = r.decide()
	}
	if err == nil {
		err = r.id.FinishRecovery(r.opts.FS, r.opts.Dir, log)
	}
	return errors.Join(err, log.Close())
}

// decide writes the identity that the plan gives the directory.
func (r *Recovery) decide() error {
	next := r.id.Recover(r.Plan.ClusterID, r.Plan.moved, r.Plan.entry)
	if err := next.Write(r.opts.FS, r.opts.Dir); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	r.id = next
	return nil
}

// openLog opens the log and makes sure that there is room for the entry, before anything is decided.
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
	if log.Room() < wal.BatchBytes([]raft.Entry{{Data: entry.Members}}) {
		if err := log.Prepare(); err != nil {
			return nil, errors.Join(fmt.Errorf("make room in the log: %w", err), log.Close())
		}
	}
	return log, nil
}

// keepSpares is how many spare log files, which the node uses again, survive that a recovery opens the log.
const keepSpares = 64

// Close unlocks the directory.
func (r *Recovery) Close() error {
	if r.lock == nil {
		return nil
	}
	return r.lock.Close()
}
