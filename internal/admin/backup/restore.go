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

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// RestoreOptions configures Restore.
type RestoreOptions struct {
	FS  vfs.FS
	Dir string // must be new, empty, or left by an interrupted restore
	// NodeID, RaftAddr and HTTPAddr describe the single member. It can later be started with other
	// addresses.
	NodeID             uint64
	RaftAddr, HTTPAddr string
	Keys               keybackup.Source
	WALFileBytes       int64 // the size of the first log files; 0 selects the default
	// Archive and KeyStore, if set, are the ledger's own stores, which may have survived. Restore only
	// reads them. It stages their erasures in place of the keys that those cover.
	Archive, KeyStore objstore.Store
	// NeedsSurvivors makes Stage fail while Archive or KeyStore has an outage, instead of listing that
	// in Survivors.Problems. It is for a node, which would serve before an operator reads a warning.
	NeedsSurvivors bool
	// LeavesSegments makes Stage download no segment, for a node that reads them from the source.
	LeavesSegments bool
	// OnStaged, if set, is called before the segments are downloaded.
	OnStaged func(*Restored)
	// Progress, if set, receives the number of bytes restored.
	Progress func(done, total int64)
}

// Restored describes a completed restore.
type Restored struct {
	*archive.Published
	// Backup is the URL of the source if that is a backup, and empty for an archive.
	Backup string
	Keys   keybackup.Staged
	// WithholdsValues indicates that the staged keys may predate an erasure, so that the node decrypts no
	// value until the replay. The node can also decide that for the key store that it finds.
	WithholdsValues bool
	Survivors
}

// Restore creates the data directory of a single-node cluster from an archive's latest publication.
// Each segment is verified and stored locally, and the subject keys are staged. A node cannot start on
// the directory until all of them are present, and a repeated call reuses the downloaded segments.
// If a running ledger sweeps a segment meanwhile, Restore continues with the newer publication.
func Restore(ctx context.Context, store objstore.Store, opts RestoreOptions) (*Restored, error) {
	var r *Restored
	err := archive.Follow(ctx, store, func() error {
		var p *archive.Published
		err := new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
			p, err = archive.Read(ctx, store)
			return err
		})
		if err != nil {
			return err
		}
		r, err = Stage(ctx, store, p, opts)
		return err
	})
	if err != nil {
		return nil, err
	}

	// The node is never stepped, so it signs nothing. Its first real start determines the ledger's
	// signing key.
	o := node.Options{FS: opts.FS, Dir: opts.Dir, NodeID: opts.NodeID, RaftAddr: opts.RaftAddr, HTTPAddr: opts.HTTPAddr,
		Restore: r.Published, Manual: true, Logger: slog.New(slog.DiscardHandler)}
	o.WAL.FileBytes = opts.WALFileBytes
	n, err := node.Open(o)
	if err != nil {
		return nil, err
	}
	// A location without an address makes the first start look for members of an existing cluster.
	unstarted := identity.Location{ClusterID: n.ClusterID(), Disaster: checklist.Event{Backup: r.Backup}}
	return r, errors.Join(unstarted.Write(opts.FS, opts.Dir), n.Close())
}

// Stage prepares a new directory for a node that is opened with p, which store has published. It is
// the part that scribe restore and scribe-node --restore-from share, so that both keep the same keys
// and erasures. If it downloads the segments, it makes p describe them as local.
func Stage(ctx context.Context, store objstore.Store, p *archive.Published, opts RestoreOptions) (*Restored, error) {
	if err := p.CheckLevel(identity.Level); err != nil {
		return nil, fmt.Errorf("the ledger cannot be restored: %w", err)
	}
	r := &Restored{Published: p}
	if p.Owner.Cluster == "" { // only an archive names its publisher
		r.Backup = absoluteName(store.Name())
	}
	if err := opts.stageFiles(ctx, store, r); err != nil {
		return nil, archive.ExplainReplaced(ctx, store, p.Pointer(), err)
	}
	if !opts.LeavesSegments {
		assignObjects(p.State, nil)
	}
	return r, nil
}

// stageFiles downloads the subject keys and the segments to the locations from which the node installs
// them.
func (o *RestoreOptions) stageFiles(ctx context.Context, store objstore.Store, r *Restored) error {
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return err
	}
	if id, err := identity.Read(o.FS, o.Dir); err != nil || id != nil {
		return cmp.Or(err, fmt.Errorf("%s already contains a ledger; restore into a new directory", o.Dir))
	}
	if err := identity.CheckNew(o.FS, o.Dir); err != nil {
		return err
	}
	lock, err := o.FS.Lock(path.Join(o.Dir, identity.LockName))
	if err != nil {
		return err
	}
	defer lock.Close()
	r.Survivors = o.findSurvivors(ctx, store, r.Published)
	if err := r.outage(); err != nil && o.NeedsSurvivors {
		return err
	}
	o.Keys.Erased, o.Keys.Survivor = r.erased, r.keyStore
	if r.Keys, err = keybackup.Stage(ctx, store, r.Published, o.Keys, o.FS, o.Dir); err != nil {
		return err
	}
	r.WithholdsValues = r.Keys.IsFromBackup || (r.Keys.Keys > 0 && !r.hasCurrentKeys)
	if err := o.stageWithholding(r); err != nil {
		return err
	}
	if o.OnStaged != nil {
		o.OnStaged(r)
	}
	if o.LeavesSegments {
		return nil
	}
	if err := o.removeUnlistedDownloads(r.State); err != nil {
		return err
	}
	err = eachSegment(r.State.Segments, o.Progress, func(g *manifest.Segment) error {
		return new(objstore.Retry).Do(ctx, func(ctx context.Context) error { return o.stageSegment(ctx, store, g) })
	})
	if vfs.IsNoSpace(err) {
		err = fmt.Errorf("%w; this restore downloads every segment. To leave them in the store, start scribe-node with "+
			"--restore-from, and with the source or no store as its cold tier", err)
	}
	if err != nil { // no erasure would reach the keys in an abandoned directory
		return errors.Join(err, keybackup.RemoveStaged(o.FS, o.Dir), keybackup.RemoveWithheld(o.FS, o.Dir))
	}
	return nil
}

// stageWithholding tells the node if the staged keys may predate an erasure.
func (o *RestoreOptions) stageWithholding(r *Restored) error {
	if !r.WithholdsValues {
		return keybackup.RemoveWithheld(o.FS, o.Dir) // of an interrupted restore
	}
	inherited, err := checklist.Decode(r.State.Setting(checklist.Setting))
	if err != nil {
		return err
	}

	var withheld keybackup.Withheld
	if inherited != nil {
		withheld.InheritedList = inherited.Cluster
	}
	return withheld.Write(o.FS, o.Dir)
}

// removeUnlistedDownloads removes the segments of an earlier attempt that have been compacted since. They
// would take the space that their replacements need.
func (o *RestoreOptions) removeUnlistedDownloads(state *manifest.State) error {
	dir := path.Dir(ledger.RestoredSegment(o.Dir, new(manifest.Segment)))
	names, err := o.FS.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	isListed := make(map[string]bool)
	for i := range state.Segments {
		isListed[ledger.RestoredSegment(o.Dir, &state.Segments[i])] = true
	}
	for _, name := range names {
		file := path.Join(dir, name)
		if isListed[file] {
			continue
		}
		if err := o.FS.Remove(file); err != nil {
			return err
		}
	}
	return nil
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
	got, err := downloadSegment(ctx, struct {
		io.Writer
		io.ReaderAt
	}{io.NewOffsetWriter(f, 0), f}, store, g.Object.Name, g)
	if errors.Is(err, objstore.ErrNotFound) {
		return &vfs.CorruptError{File: store.Name() + "/" + g.Object.Name, Reason: objstore.ReasonMissing}
	} else if err != nil {
		return err
	}
	g.Bytes = got.Bytes // a repair may have uploaded another member's file with the same entries
	return f.Sync()
}
