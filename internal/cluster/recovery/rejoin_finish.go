package recovery

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const maxDecisionBytes = 1 << 20

// decision is the content of the FAILBACK file.
type decision struct {
	Former  string `json:"former_cluster"`
	Private bool   `json:"private_store"` // see RejoinOptions.Private
	// the old state was moved aside, so any log in the directory is the new one
	Moved bool            `json:"moved"`
	Next  identity.Record `json:"identity"`
}

func (d *decision) write(fsys vfs.FS, dir string) error {
	b, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, identity.FailbackName, append(b, '\n'))
}

// rejoinedIdentity returns the identity of a node that has joined the new cluster, but whose
// settings may still list the old cluster's initial members.
func rejoinedIdentity(was *identity.Record, order *RejoinOrder, fenced *identity.Failover) identity.Record {
	if order.Failover != nil && order.Failover.Overrules(fenced) {
		fenced = order.Failover // the other failover is not part of the ledger's history
	}
	history := was.FailOver(fenced, nil)
	if fenced.Cluster != order.ClusterID {
		history = history.FailOver(order.Failover, nil)
	}
	next := identity.Record{Format: max(was.Format, identity.FormatOf(identity.Floor)), NodeID: was.NodeID, ClusterID: order.ClusterID,
		FirstCluster: was.LedgerID(), Origin: was.Origin, Instance: order.Instance, Founding: []identity.Member{}, Failover: history.Failover,
		EarlierFailovers: history.EarlierFailovers}
	for _, f := range was.Listed() {
		next.FormerFounders = append(next.FormerFounders, identity.Member{NodeID: f.NodeID, RaftAddr: f.RaftAddr})
	}
	for _, m := range order.Members {
		if m.NodeID != was.NodeID {
			next.Contacts = append(next.Contacts, m)
		}
	}
	return next
}

// FinishRejoin completes a failback that was started in dir. It returns the directory that holds
// the previous state, or "" if no failback was started. log holds the node's WAL options.
func FinishRejoin(fsys vfs.FS, dir string, log wal.Options) (aside string, err error) {
	name := path.Join(dir, identity.FailbackName)
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) || vfs.IsNotDir(err) {
		return "", nil
	}
	lock, err := fsys.Lock(path.Join(dir, identity.LockName))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	d, err := readDecision(fsys, name)
	if err != nil {
		return "", err
	}
	// The previous process may have crashed between the rename and this sync.
	if err := fsys.SyncDir(dir); err != nil {
		return "", err
	}
	aside = path.Join(dir, identity.FormerDir, d.Former)
	if !d.Moved {
		if err := d.setAside(fsys, dir, aside); err != nil {
			return "", err
		}
	}
	if err := createLog(fsys, dir, &d.Next, log); err != nil {
		return "", err
	}
	if err := d.Next.Write(fsys, dir); err != nil {
		return "", err
	}
	if err := fsys.Remove(name); err != nil {
		return "", err
	}
	return aside, fsys.SyncDir(dir)
}

func readDecision(fsys vfs.FS, name string) (*decision, error) {
	b, err := vfs.ReadFile(fsys, name, maxDecisionBytes)
	if err != nil {
		return nil, err
	}
	d := new(decision)
	if err = json.Unmarshal(b, d); err == nil {
		_, err = raft.ParseClusterID(d.Former)
	}
	if err != nil {
		return nil, &vfs.CorruptError{File: name, Reason: err.Error()}
	}
	return d, nil
}

// setAside moves the fenced member's state to the directory aside, which becomes a data directory.
// Signing keys, the object store record and the operator's own files are not moved. The protection
// marker also stays, because it guards the saved tail until the access keys are replicated again.
func (d *decision) setAside(fsys vfs.FS, dir, aside string) error {
	state := []string{identity.LogDir, identity.SegmentDir, identity.ManifestName, identity.RebuildName,
		bootstrap.RecordName, "COMMIT", "INSTALL", "incoming", "damaged", "filters", "extracts",
		// The owner that this member has seen running is the cluster that it now joins.
		ownership.MarkPrefix + string(ownership.Archive), ownership.MarkPrefix + string(ownership.Keys)}
	if err := moveTrees(fsys, dir, aside, state); err != nil {
		return err
	}
	// A node treats even an empty directory of this name as its store.
	if d.Private && fsys.Rename(path.Join(dir, "cold"), path.Join(aside, "cold")) != nil {
		if err := moveTrees(fsys, dir, aside, []string{"cold"}); err != nil {
			return err
		}
	}
	was, err := vfs.ReadFile(fsys, path.Join(dir, identity.FileName), maxDecisionBytes)
	if err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(fsys, aside, identity.FileName, was); err != nil {
		return err
	}
	d.Moved = true
	return d.write(fsys, dir)
}

// moveTrees moves the named files, and all files below the named directories. The directories stay,
// because they may be mount points or links.
func moveTrees(fsys vfs.FS, from, to string, names []string) error {
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	for _, name := range names {
		old, next := path.Join(from, name), path.Join(to, name)
		info, err := fsys.Stat(old)
		switch {
		case errors.Is(err, fs.ErrNotExist), name == "lost+found":
			continue
		case err == nil && info.IsDir:
			var below []string
			if below, err = fsys.List(old); err == nil {
				err = moveTrees(fsys, old, next, below)
			}
		case err == nil:
			err = moveFile(fsys, old, next)
		}
		if err != nil {
			return err
		}
	}
	if err := fsys.SyncDir(to); err != nil {
		return err
	}
	return fsys.SyncDir(from)
}

// moveFile renames a file, or copies it if the rename fails. A rename fails if the log is on a
// separate disk.
func moveFile(fsys vfs.FS, old, next string) error {
	// A crash may have left both names, in which case a rename would do nothing.
	if err := fsys.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if fsys.Rename(old, next) == nil {
		return nil
	}
	r, err := openFile(fsys, old)
	if err != nil {
		return err
	}
	defer r.Close()
	f, err := fsys.Create(next)
	if err != nil {
		return err
	}
	_, err = io.Copy(&vfs.Appender{File: f}, r)
	if err = errors.Join(err, f.Sync(), f.Close(), fsys.SyncDir(path.Dir(next))); err != nil {
		return err
	}
	return fsys.Remove(old)
}

// createLog creates an empty log. A node rejects an identity without a log.
func createLog(fsys vfs.FS, dir string, id *identity.Record, opts wal.Options) (err error) {
	opts.FS, opts.Dir = fsys, path.Join(dir, identity.LogDir)
	if opts.Owner, err = id.LogOwner(); err != nil {
		return err
	}
	log, err := wal.Open(opts)
	if err != nil {
		return err
	}
	if log.Capacity() == 0 { // on a full disk, a log opens without a file
		err = errors.Join(errors.New("cannot create the first file of the new log"), log.Prepare())
	}
	return errors.Join(err, log.Close())
}
