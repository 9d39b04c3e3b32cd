package ownership

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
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
	// unchanged is the record that every read has returned since unchangedAt.
	unchanged   Record
	unchangedAt time.Time
	// hasFailed indicates that the store has failed since, so the owner may have been unable to renew it.
	hasFailed bool
	// rival is the last record that this member has judged to be another owner's.
	rival Record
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

// timeLease notes a record that has just been read. The lease runs from the first read of that record,
// also while this member has no leader or awaits a session. An owner that has restarted would otherwise
// lose its store to a rehearsal that started later, but elected a leader sooner.
func (w *ownerWatch) timeLease(r *Record) {
	if !r.hasSameOwner(&w.unchanged) || r.Version != w.unchanged.Version {
		w.unchanged, w.unchangedAt, w.hasFailed = *r, w.host.Now(), false
	}
}

// isLeaseExpired reports whether the record that has just been read has been unchanged for its lease.
func (w *ownerWatch) isLeaseExpired() bool {
	lease := w.unchanged.lease()
	return lease == 0 || w.readAt.Sub(w.unchangedAt) >= lease
}

// observeRival notes another owner's record that has just been read.
func (w *ownerWatch) observeRival(r *Record) {
	wasRewritten := r.hasSameOwner(&w.rival) && r.Version != w.rival.Version
	if wasRewritten && !r.Stopped {
		// Only a running owner renews its record.
		w.IsReader = true
	}
	w.rival = *r
	if w.IsReader {
		w.save()
	}
}

// hold notes that a session of this cluster holds the store.
func (w *ownerWatch) hold(session Session) {
	w.rival, w.loadErr, w.mark = Record{}, nil, mark{Store: w.Store, Session: session, Place: w.host.Place}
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
