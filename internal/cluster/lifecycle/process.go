package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// A Host does the part of a lifecycle that needs a network or has to wait.
type Host interface {
	// AccessArchive runs a step of a restore until it succeeds or fails permanently.
	AccessArchive(step func(context.Context) error) error
	// Enter returns when the node may be opened. For a new directory, it completes opts with the
	// result of the join or the bootstrap.
	Enter(how Entry, opts *node.Options) error
	// OpenNode opens the node and connects it. Changes to opts are kept for later calls.
	OpenNode(opts *node.Options, first bool) (*node.Node, error)
	// CloseNode closes the node, and also the object store if stop.DropsStore is set.
	CloseNode(stop Stop)
}

// Options configures Begin. All fields but Logger, Now and OpenKeys are required.
type Options struct {
	Host Host
	FS   vfs.FS
	// Config is the process's configuration. Begin completes its store settings from the data
	// directory.
	Config *config.Config
	WAL    wal.Options      // as in node.Options
	Logger *slog.Logger     // the default discards all output
	Now    func() time.Time // the default is time.Now
	// OpenKeys opens the place of a backup's subject keys, if they are not in the backup.
	OpenKeys keybackup.Opener
}

// A Process is the state that outlives a node but not a restart. It is not safe for concurrent use.
type Process struct {
	opts  Options
	dir   string
	store *storeKeeper

	nodeOpts    node.Options
	node        *node.Node // nil while no node is open
	openedAt    time.Time
	rebuildWait time.Duration // before the last rebuild
}

// Begin prepares a data directory for Start. The caller then opens the store that opts.Config names.
func Begin(opts Options) (*Process, error) {
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	if opts.Now == nil {
		opts.Now = time.Now
	}
	p := &Process{opts: opts, dir: opts.Config.Node.DataDir}
	err := p.finishFailback()
	if err != nil {
		return nil, err
	}
	p.store, err = chooseStore(opts.FS, opts.Config, opts.Logger)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Start restores, joins or bootstraps as the directory and the configuration require, and opens the
// node. Only that node changes the store.
func (p *Process) Start(opts node.Options) error {
	p.nodeOpts = opts
	o := &p.nodeOpts
	o.Sessions = new(ownership.Sessions)
	o.Tier = p.store.attach(o.Tier)
	if err := p.prepareRestore(o); err != nil {
		return err
	}
	how, err := chooseEntry(o.FS, p.opts.Config)
	if err != nil {
		return err
	}
	if err := p.opts.Host.Enter(how, o); err != nil {
		return err
	}
	if o.Join != nil {
		p.store.setClaim(tier.ClaimJoined)
	}
	if o.Restore != nil {
		err = p.restore(o)
	} else {
		err = p.open(true)
	}
	if err != nil {
		return err
	}
	if o.Tier != nil { // the store is checked; a later open may find a compacted segment swept
		checked := *o.Tier
		checked.Moved, o.Tier = false, &checked
	}
	if err := p.store.remember(); err != nil {
		p.opts.Logger.Warn("cannot record the object store's location; later starts must configure it", "error", err)
	}
	return nil
}

// IsRestoring reports whether Start has initialized the directory from an archive.
func (p *Process) IsRestoring() bool { return p.nodeOpts.Restore != nil }

func (p *Process) open(first bool) (err error) {
	p.node, err = p.opts.Host.OpenNode(&p.nodeOpts, first)
	p.openedAt = p.opts.Now()
	return err
}

// ExplainOpenError adds a one-line explanation and remedy to an error from opening a data
// directory.
func ExplainOpenError(dir string, err error) error {
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("data directory %s is in use: %w; stop that process, or use another --data-dir", dir, err)
	case errors.As(err, new(*identity.RefusedError)):
		return err
	case errors.As(err, new(*vfs.CorruptError)):
		return fmt.Errorf("refusing to start on corrupt data: %w", err)
	case vfs.IsNoDescriptor(err):
		return fmt.Errorf("cannot open data directory %s: %w; raise the limit (ulimit -n, LimitNOFILE, fs.file-max)", dir, err)
	case vfs.IsNoSpace(err):
		return fmt.Errorf("the disk of data directory %s is full: %w; free space and start again", dir, err)
	}
	return fmt.Errorf("cannot open data directory %s: %w", dir, err)
}
