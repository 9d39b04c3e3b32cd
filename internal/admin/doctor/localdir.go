package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"

	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const maxManifestBytes = 256 << 20

// readDir inspects the data directory and returns its identity, or nil if none is readable.
func (l *Local) readDir(ctx context.Context, storage config.Storage, username string) *identity.Record {
	fsys := vfs.NewOS()
	if space, err := fsys.Space(l.Dir); err == nil {
		l.FreeBytes, l.ReserveBytes = space.Free, uint64(cmp.Or(storage.DiskReserveBytes, storage.WALFileBytes))
	}
	l.Stopped = l.isStopped()
	l.findForeign(ctx, username)
	record, err := identity.Read(fsys, l.Dir)
	if err == nil && record == nil {
		err = identity.CheckNew(fsys, l.Dir)
	}
	switch {
	case l.notePermissionError(err):
	case vfs.IsCorrupt(err):
		l.Damage = []string{err.Error()}
	case err != nil:
		l.Mismatch = err.Error()
	case record == nil:
		l.Empty = true
	default:
		l.NodeID, l.ClusterID = record.NodeID, record.ClusterID
		if l.Stopped {
			l.findCorruption(ctx)
		}
		// an unreadable record stops the node, whose log names the file
		if at, _ := identity.ReadLocation(fsys, l.Dir); at != nil && at.IsCopyIn(record.ClusterID) {
			l.Copy = identity.NewCopyError(l.Dir, at.Original).Error()
		}
		return record
	}
	return nil
}

// isStopped reports whether the data directory's lock is free. It releases the lock immediately, so
// that a node can start while its directory is being read.
func (l *Local) isStopped() bool {
	held, err := vfs.NewOS().LockShared(filepath.Join(l.Dir, identity.LockName))
	if err == nil {
		held.Close()
	}
	return !l.notePermissionError(err) && (err == nil || errors.Is(err, fs.ErrNotExist))
}

func (l *Local) findCorruption(ctx context.Context) {
	report, err := fsck.Check(ctx, fsck.Options{FS: vfs.NewOS(), Dir: l.Dir})
	l.Stopped = l.isStopped()
	if !l.Stopped {
		return // a node has started, and files that it is changing look corrupt
	}
	l.Unchecked = err != nil || report.Unread > 0
	if err != nil {
		return
	}
	for _, f := range report.Findings {
		if f.Severity == fsck.Damage {
			l.Damage = append(l.Damage, f.File+": "+f.Problem)
		}
	}
}

// findForeign looks for a file that the node's user cannot write because another user owns it.
func (l *Local) findForeign(ctx context.Context, username string) {
	info, err := os.Stat(l.Dir)
	if err != nil {
		return
	}
	uid := ownerOf(info)
	l.Owner = uid
	if username != "" {
		if u, err := user.Lookup(username); err == nil {
			uid, l.Owner = u.Uid, username
		}
	}
	if uid == "0" {
		return
	}
	// listing errors surface elsewhere
	_ = fs.WalkDir(os.DirFS(l.Dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "lost+found" || name == "damaged" {
			return fs.SkipDir
		}
		info, err := d.Info()
		// the service takes ownership of root's files at startup
		if err != nil || (ownerOf(info) == "0" && username != "" && l.Stopped) {
			return ctx.Err()
		}
		if ownerOf(info) != uid && info.Mode().Perm()&0o022 == 0 {
			l.Foreign = filepath.Join(l.Dir, name)
			return fs.SkipAll
		}
		return ctx.Err()
	})
}

// recordedAddrs returns the members' HTTP addresses as of the last segment, or otherwise as of the
// node's first start. own holds the address of this very directory.
func recordedAddrs(dir string, record *identity.Record) (addrs, own []string) {
	b, _ := vfs.ReadFile(vfs.NewOS(), filepath.Join(dir, identity.ManifestName), maxManifestBytes)
	if state, err := manifest.Decode(b); err == nil {
		members, _ := raft.ParseMembership(state.Members)
		for _, m := range members.Members {
			addrs = append(addrs, m.HTTPAddr)
			if m.ID == record.NodeID && m.Instance == uint64(record.Instance) {
				own = append(own, m.HTTPAddr)
			}
		}
	}
	if len(addrs) == 0 {
		for _, m := range slices.Concat(record.Founding, record.Contacts) {
			addrs = append(addrs, m.HTTPAddr)
			if m.NodeID == record.NodeID {
				own = append(own, m.HTTPAddr)
			}
		}
	}
	return slices.DeleteFunc(addrs, func(addr string) bool { return addr == "" }), own
}
