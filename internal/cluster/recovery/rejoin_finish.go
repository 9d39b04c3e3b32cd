package recovery

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const maxDecisionBytes = 1 << 20

// decision is the content of the file FAILBACK.
type decision struct {
	Former  string          `json:"former_cluster"`
	Private bool            `json:"private_store"` // see Options.Private
	Moved   bool            `json:"moved"`         // the former state is set aside, so a log in the directory is the new one
	Next    identity.Record `json:"identity"`
}

func (d *decision) write(fsys vfs.FS, dir string) error {
	b, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, identity.FailbackName, append(b, '\n'))
}

// successor is the identity of a node that has joined the new cluster, and whose settings may still list the founders of the old one.
func successor(was *identity.Record, order *RejoinOrder, fenced *identity.Failover) identity.Record {
	next := identity.Record{Format: max(was.Format, identity.FormatOf(identity.LevelRegions)), NodeID: was.NodeID, ClusterID: order.ClusterID,
		FirstCluster: was.LedgerID(), Origin: was.Origin, Instance: order.Instance, Founding: []identity.Member{}, Failover: fenced,
		EarlierFailovers: was.FailOver(fenced, nil).EarlierFailovers}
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

// FinishRejoin carries out the fail-back that a directory has begun, and returns the folder that has its former state; "" if it has begun
// none. log has the node's settings for its log.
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
	// The process before may have ended between the file's rename and this sync.
	if err := fsys.SyncDir(dir); err != nil {
		return "", err
	}
	aside = path.Join(dir, identity.FormerDir, d.Former)
	if !d.Moved {
		if err := d.setAside(fsys, dir, aside); err != nil {
			return "", err
		}
	}
	if err := beginLog(fsys, dir, &d.Next, log); err != nil {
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

// setAside leaves a data directory of the fenced member in aside. Keys that sign, the place of the object store, and whatever an
// operator keeps in the directory stay. So does the mark of a protected ledger, which guards the saved tail until the keys are here again.
func (d *decision) setAside(fsys vfs.FS, dir, aside string) error {
	state := []string{identity.LogDir, identity.SegmentDir, identity.ManifestName, identity.RebuildName,
		bootstrap.RecordName, "COMMIT", "INSTALL", "incoming", "damaged"}
	if err := move(fsys, dir, aside, state); err != nil {
		return err
	}
	// A node takes even an empty folder of this name for its store.
	if d.Private && fsys.Rename(path.Join(dir, "cold"), path.Join(aside, "cold")) != nil {
		if err := move(fsys, dir, aside, []string{"cold"}); err != nil {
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

// move moves the files of these names, and all files below the folders among them. The folders stay: they may be mount points or links.
func move(fsys vfs.FS, from, to string, names []string) error {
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
				err = move(fsys, old, next, below)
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

// moveFile renames a file, or copies one that cannot be renamed, as that of a log on a disk of its own.
func moveFile(fsys vfs.FS, old, next string) error {
	// A crash may have left both names, and then a rename would do nothing.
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

// beginLog makes an empty log. A node refuses an identity beside none.
func beginLog(fsys vfs.FS, dir string, id *identity.Record, opts wal.Options) (err error) {
	opts.FS, opts.Dir = fsys, path.Join(dir, identity.LogDir)
	if opts.Owner, err = id.LogOwner(); err != nil {
		return err
	}
	log, err := wal.Open(opts)
	if err != nil {
		return err
	}
	if log.Room() == 0 { // on a full disk a log opens without a file
		err = errors.Join(errors.New("the first file of the new log could not be made"), log.Prepare())
	}
	return errors.Join(err, log.Close())
}
