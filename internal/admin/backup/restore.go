package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// RestoreOptions are the settings of Restore.
type RestoreOptions struct {
	FS  vfs.FS
	Dir string // must be new, empty, or left by a restore that was cut short
	// NodeID, RaftAddr and HTTPAddr are those of the only member. It may be started at other addresses.
	NodeID             uint64
	RaftAddr, HTTPAddr string
	// Progress is told how many bytes are restored. Default: nobody is.
	Progress func(done, total int64)
}

// Restore makes the data directory of a one-node cluster of what an archive has published, and returns that. Each segment is verified
// and becomes a file. No node starts on the directory before all are there, and another call keeps those that are.
func Restore(ctx context.Context, store objstore.Store, opts RestoreOptions) (p *archive.Published, err error) {
	err = new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		p, err = archive.Read(ctx, store)
		return err
	})
	if err == nil {
		err = opts.stage(ctx, store, p.State.Segments)
	}
	if err != nil {
		return nil, err
	}
	place(p.State, nil)
	// The node takes no step, so it signs nothing: its first real start decides under which key the ledger goes on.
	n, err := node.Open(node.Options{FS: opts.FS, Dir: opts.Dir, NodeID: opts.NodeID, RaftAddr: opts.RaftAddr, HTTPAddr: opts.HTTPAddr,
		Restore: p, Manual: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	return p, n.Close()
}

// stage puts the segments where the ledger installs them from.
func (o *RestoreOptions) stage(ctx context.Context, store objstore.Store, segments []manifest.Segment) error {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return err
	}
	if id, err := identity.Read(o.FS, o.Dir); err != nil || id != nil {
		return cmp.Or(err, fmt.Errorf("%s holds a ledger already; restore into a new directory", o.Dir))
	}
	if err := identity.CheckNew(o.FS, o.Dir); err != nil {
		return err
	}
	lock, err := o.FS.Lock(path.Join(o.Dir, identity.LockName))
	if err != nil {
		return err
	}
	defer lock.Close()
	return eachSegment(segments, o.Progress, func(g *manifest.Segment) error {
		return new(objstore.Retry).Do(ctx, func(ctx context.Context) error { return o.stageSegment(ctx, store, g) })
	})
}

func (o *RestoreOptions) stageSegment(ctx context.Context, store objstore.Store, g *manifest.Segment) error {
	name := ledger.RestoredSegment(o.Dir, g)
	if err := o.FS.MkdirAll(path.Dir(name)); err != nil {
		return err
	}
	f, err := o.FS.OpenRW(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = o.FS.Create(name)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if src, err := segfile.NewFileSource(name, f); err == nil && uint64(src.Size()) == g.Bytes {
		if _, err := tier.VerifySegment(ctx, src, g); err == nil || ctx.Err() != nil {
			return cmp.Or(err, f.Sync())
		}
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	got, err := download(ctx, struct {
		io.Writer
		io.ReaderAt
	}{io.NewOffsetWriter(f, 0), f}, store, g.Object.Name, g)
	if errors.Is(err, objstore.ErrNotFound) {
		return &vfs.CorruptError{File: store.Name() + "/" + g.Object.Name, Reason: objstore.ReasonMissing}
	} else if err != nil {
		return err
	}
	g.Bytes = got.Bytes // a repair may have put another member's file of the same entries
	return f.Sync()
}
