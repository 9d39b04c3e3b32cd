package embedded

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// useNode is the remedy for a directory that needs more than an embedded ledger offers.
const useNode = "; serve it with scribe-node and connect with client.New"

// signingSetting is the manifest setting that holds the signing state.
const signingSetting = "signing"

// harmlessNames may be in a directory without a ledger. They are left by an interrupted first start,
// by a file system, or by tools that keep empty directories.
var harmlessNames = []string{
	identity.LockName, identity.FileName + ".tmp", identity.LogDir, "cache", "cold", config.KeyStoreName,
	"lost+found", ".DS_Store", ".gitignore", ".gitkeep", ".keep",
}

// A directory is a data directory under inspection. Its methods only read.
type directory struct {
	fs    vfs.FS
	path  string
	names []string
}

// inspectDirectory returns the member that owns dir, or an error if an embedded ledger must not open
// dir. It changes nothing. The member of a new ledger has no addresses.
func inspectDirectory(fsys vfs.FS, dir string, s settings) (self raft.Member, err error) {
	if disk, ok := fsys.(vfs.OS); ok {
		lock, err := disk.LockShared(path.Join(dir, identity.LockName))
		if err == nil {
			defer lock.Close()
		} else if errors.Is(err, vfs.ErrLocked) {
			return self, err
		} // other errors recur below, or when the node takes the lock
	}
	d := directory{fs: fsys, path: dir}
	if d.names, err = fsys.List(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return self, fmt.Errorf("cannot read data directory %s: %w", dir, err)
	}
	id, err := identity.Read(fsys, dir)
	switch {
	case err != nil:
		return self, err
	case id == nil:
		return raft.Member{ID: 1}, d.checkNew(s)
	}
	return d.checkExisting(id, s)
}

func (d directory) has(name string) bool { return slices.Contains(d.names, name) }

func (d directory) reject(format string, args ...any) error {
	return &identity.RefusedError{Dir: d.path, Reason: fmt.Sprintf(format, args...)}
}

// checkNew returns an error if no ledger may be created in the directory.
func (d directory) checkNew(s settings) error {
	if err := identity.CheckNew(d.fs, d.path); err != nil {
		return err
	}
	for _, name := range d.names {
		if !slices.Contains(harmlessNames, name) {
			return d.reject("the directory holds %s but no ledger; use an empty directory", name)
		}
	}
	if s.isPinned {
		return d.reject("the directory holds no ledger, but the verifier keys or the trust file belong to an " +
			"existing one; check the path, or omit them to create a ledger")
	}
	return nil
}

// checkExisting returns the ledger's only member, or an error if it cannot run on its own.
func (d directory) checkExisting(id *identity.Record, s settings) (self raft.Member, err error) {
	switch {
	case id.Fenced != nil && id.Fenced.IsRecovery:
		return self, d.reject("the directory is fenced, because the ledger was recovered or restored as cluster %s; "+
			"if that was a mistake, run scribe recover --unfence", id.Fenced.Cluster)
	case id.Fenced != nil || d.has(identity.FailbackName):
		return self, d.reject("the directory belongs to a member of a region that has failed over" + useNode)
	case d.has(identity.RebuildName):
		return self, d.reject("the directory belongs to a cluster member that must be rebuilt from the others" + useNode)
	case !d.has(identity.LogDir):
		return self, d.reject("the log directory %s is missing; restore it, or restore a backup", identity.LogDir)
	}
	members, sealed, err := recovery.ReadState(d.fs, d.path, id)
	if err != nil {
		return self, err
	}
	if self, err = d.checkAlone(id.NodeID, members); err != nil {
		return self, err
	}
	if d.has(identity.KeysName) && s.accessKey == "" {
		return self, d.reject("the ledger is protected by access keys; pass one with embedded.WithAccessKey")
	}
	return self, errors.Join(d.checkOriginal(id), d.checkStore(sealed), d.checkSigningKey(id, sealed))
}

// checkAlone returns the member with the given ID if it is the only one and has no region.
func (d directory) checkAlone(id uint64, members raft.Membership) (raft.Member, error) {
	self, ok := members.Get(id)
	switch {
	case !ok || len(members.Members) > 1 || !members.SoleVoter(id):
		return self, d.reject("the directory belongs to node %d of a cluster, and an embedded ledger has no other members"+useNode, id)
	case self.Region != "":
		return self, d.reject("the directory belongs to a cluster member in region %s"+useNode, self.Region)
	}
	return self, nil
}

// checkOriginal returns an error if scribe-node has marked the directory as a copy.
func (d directory) checkOriginal(id *identity.Record) error {
	at, err := identity.ReadLocation(d.fs, d.path)
	if at != nil && at.IsCopyIn(id.ClusterID) {
		return identity.NewCopyError(d.path, at.Original)
	}
	return err
}

// checkStore returns an error if the ledger's object store is not inside the directory.
func (d directory) checkStore(sealed *manifest.State) error {
	if d.has(identity.StoreName) {
		return d.reject("the ledger keeps segments in the object store that the file %s names"+useNode, identity.StoreName)
	}
	cold := config.ColdDir(d.path)
	for _, g := range sealed.Segments {
		local := path.Join(d.path, identity.SegmentDir, tlog.SegmentID(g.FirstSeq, g.LastSeq)+".seg")
		if g.Object.Name != "" && d.isMissing(local) && d.isMissing(path.Join(cold, g.Object.Name)) {
			return d.reject("entries %d to %d were evicted to an object store, but are not in %s; restore that "+
				"directory, or serve the ledger with scribe-node and its store", g.FirstSeq, g.LastSeq, cold)
		}
	}
	return nil
}

func (d directory) isMissing(name string) bool {
	_, err := d.fs.Stat(name)
	return errors.Is(err, fs.ErrNotExist)
}

// checkSigningKey returns an error if the ledger has a signing key but the directory has no key
// file. A new or restored ledger has no signing key until it generates one. If the directory's
// files do not settle the question, a missing key is detected once the node is open.
func (d directory) checkSigningKey(id *identity.Record, sealed *manifest.State) error {
	if d.has(signer.KeyFileName) {
		_, err := signer.NewKeyFiles(signer.KeyFileOptions{FS: d.fs, Dir: d.path}).Load()
		return err
	}
	var signing *sign.State
	if _, replayed, err := recovery.Replay(d.fs, d.path); err == nil {
		signing = replayed.Signing()
		_ = replayed.Close() // nothing was written
	} else if text := sealed.Setting(signingSetting); text != "" { // the replay needs an evicted segment
		signing, _ = sign.Decode(text)
	}
	if signing != nil && !signing.Inherited(id.ClusterID) {
		return d.reject("%v", errNoSigningKey)
	}
	return nil
}

var errNoSigningKey = errors.New("the ledger's signing key is not in the file " + signer.KeyFileName +
	"; add it there, or serve the directory with scribe-node and signing.key_file")
