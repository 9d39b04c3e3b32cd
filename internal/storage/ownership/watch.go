package ownership

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/vfs"
)

// MarkPrefix starts the name of a file in the data directory, which ends with a Kind. The file holds
// what the directory has seen of that store's owner.
const MarkPrefix = "OWNER-"

const maxMarkBytes = 4 << 10

// A mark is the content of such a file.
type mark struct {
	Store string `json:"store"`
	// IsReader indicates that another owner has been seen running. The result is permanent: otherwise
	// a rehearsal would take production's stores while production restarts.
	IsReader bool `json:"reader,omitempty"`
	// Session last held the store for this member's cluster, while the directory was at Place.
	Session Session `json:"session,omitempty,string"`
	Place   string  `json:"place,omitempty"`
}

// An ownerWatch observes a store's record, and remembers the result across restarts.
type ownerWatch struct {
	host *Host
	file string
	jobs *condition.Jobs
	mark
	saved   mark  // the content of the file
	loadErr error // why the file could not be read, unless hold has superseded its content since

	readAt time.Time // when the current read of the record began
	// last is the last observed record of another owner, which was first seen at lastAt.
	last   Record
	lastAt time.Time
	// hasFailed indicates that the store has failed since, so the owner may have been unable to renew it.
	hasFailed bool
}

func newOwnerWatch(host *Host, opts Options) ownerWatch {
	w := ownerWatch{host: host, file: MarkPrefix + string(opts.Kind), jobs: new(condition.Jobs), mark: mark{Store: opts.Store.Name()}}
	w.load()
	return w
}

// load reads the mark.
func (w *ownerWatch) load() {
	b, err := vfs.ReadFile(w.host.FS, path.Join(w.host.Dir, w.file), maxMarkBytes)
	w.loadErr = nil
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			w.loadErr = err
		}
		return
	}
	err = json.Unmarshal(b, &w.saved)
	if w.saved.Store == w.Store {
		w.mark = w.saved
	} else {
		w.IsReader = err != nil // a corrupt mark may be for this store
	}
}

// observe notes another owner's record that has just been read, and reports whether it has been
// unchanged for its lease.
func (w *ownerWatch) observe(r *Record) (isExpired bool) {
	isSameOwner := r.Session == w.last.Session && r.Cluster == w.last.Cluster
	wasRewritten := isSameOwner && r.Version != w.last.Version
	if wasRewritten && !r.Stopped {
		// Only a running owner renews its record.
		w.IsReader = true
	}
	if wasRewritten || !isSameOwner {
		w.last, w.lastAt, w.hasFailed = *r, w.host.Now(), false
	}
	if w.IsReader {
		w.save()
	}
	return r.lease() == 0 || w.readAt.Sub(w.lastAt) >= r.lease()
}

// hold notes that a session of this cluster holds the store.
func (w *ownerWatch) hold(session Session) {
	w.last, w.loadErr, w.mark = Record{}, nil, mark{Store: w.Store, Session: session, Place: w.host.Place}
	w.save()
}

// save writes the mark if it has changed. After a failure, the next call tries again.
func (w *ownerWatch) save() {
	job := condition.Job{Goal: "write " + w.file + " in the data directory"}
	if w.mark == w.saved {
		w.jobs.Forget(job)
		return
	}
	b, err := json.MarshalIndent(w.mark, "", "  ")
	if err == nil {
		err = vfs.WriteFileAtomic(w.host.FS, w.host.Dir, w.file, append(b, '\n'))
	}
	w.jobs.Record(job, w.host.Now(), err)
	if err != nil {
		w.host.Logger.Debug("cannot record the store's owner in the data directory; will retry", "error", err)
		return
	}
	w.saved = w.mark
}
