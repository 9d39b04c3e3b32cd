package sim

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/vfs"
)

// errBootstrapping indicates that the initial members have not agreed yet. Another start is scheduled.
var errBootstrapping = errors.New("waiting for the other initial members")

// openNode starts a process, or reopens the node of the running one.
func (r *replica) openNode() (err error) {
	life := r.life
	r.life = nil
	if life != nil && r.lifeDisk == r.disk.mem {
		err = life.Reopen()
	} else {
		opts := r.options()
		life, err = lifecycle.Begin(lifecycle.Options{Host: r, FS: opts.FS, Config: r.config(), WAL: opts.WAL, Logger: opts.Logger, Now: r.clock})
		if err == nil {
			err = life.Start(opts)
		}
	}
	if err != nil {
		return err
	}
	r.life, r.lifeDisk = life, r.disk.mem
	return nil
}

// reopenOrExit schedules the reopening of a failed node, or the restart of its process.
func (r *replica) reopenOrExit(cause error) {
	w, life := r.w, r.life
	if stop, err := life.Close(cause); err == nil {
		r.life = life
		w.schedule(stop.Wait, evStart, r, 0)
		return
	}
	r.crash(vfs.KeepRandom) // after a failed sync, any subset of unsynced data may survive
	w.schedule(w.upTo(3*time.Second), evStart, r, 0)
}

// AccessArchive implements lifecycle.Host.
func (r *replica) AccessArchive(step func(context.Context) error) error {
	return step(context.Background())
}

// Enter implements lifecycle.Host.
func (r *replica) Enter(how lifecycle.Entry, opts *node.Options) error {
	switch how {
	case lifecycle.Join:
		opts.Join = r.join
	case lifecycle.Bootstrap:
		agreed, err := r.stepBootstrap()
		if err == nil && !agreed {
			return errBootstrapping
		}
		return err
	}
	return nil
}

// OpenNode implements lifecycle.Host.
func (r *replica) OpenNode(opts *node.Options, first bool) (_ *node.Node, err error) {
	if !first && opts.Tier != nil { // an uplink ends with its incarnation
		fresh := r.options().Tier
		opts.Tier.Store, opts.Tier.Ranges = fresh.Store, fresh.Ranges
	}
	opts.Seed, opts.Signing = r.w.rand.Uint64()|1, signerOptions(opts.FS)
	r.node, err = node.Open(*opts)
	return r.node, err
}

// CloseNode implements lifecycle.Host.
func (r *replica) CloseNode(lifecycle.Stop) { r.stop() }
