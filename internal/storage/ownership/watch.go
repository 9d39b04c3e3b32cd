package ownership

import (
	"errors"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// MarkPrefix starts the name of a file in the data directory, which ends with a Kind. The file holds
// the name of a store whose owner this directory has seen running.
const MarkPrefix = "READER-"

const maxMarkBytes = 4 << 10

// A rivalWatch observes the record of another owner, to learn whether that owner runs.
type rivalWatch struct {
	host        *Host
	file, store string

	readAt time.Time // when the current read of the record began
	// last is the last observed record, which was first seen at lastAt.
	last   Record
	lastAt time.Time
	// wasAlive indicates that the owner has been seen to renew the record. The result is permanent:
	// otherwise a rehearsal would take production's stores while production restarts.
	wasAlive, isSaved bool
}

func newRivalWatch(host *Host, opts Options) rivalWatch {
	w := rivalWatch{host: host, file: MarkPrefix + string(opts.Kind), store: opts.Store.Name()}
	b, err := vfs.ReadFile(host.FS, path.Join(host.Dir, w.file), maxMarkBytes)
	// A mark that cannot be read may be for this store.
	w.wasAlive = string(b) == w.store+"\n" || err != nil && !errors.Is(err, fs.ErrNotExist)
	w.isSaved = w.wasAlive
	return w
}

// observe notes a record that has just been read, and reports whether it has been unchanged for its
// lease.
func (w *rivalWatch) observe(r *Record) (isExpired bool) {
	if isSame := r.Session == w.last.Session && r.Cluster == w.last.Cluster; !isSame || r.Version != w.last.Version {
		w.wasAlive = w.wasAlive || isSame && r.Kind != Backup && !r.Stopped
		w.last, w.lastAt = *r, w.host.Now()
	}
	if w.wasAlive && !w.isSaved {
		err := vfs.WriteFileAtomic(w.host.FS, w.host.Dir, w.file, []byte(w.store+"\n"))
		if w.isSaved = err == nil; !w.isSaved {
			w.host.Logger.Debug("cannot record that the store has another owner; will retry", "error", err)
		}
	}
	return r.lease() == 0 || w.readAt.Sub(w.lastAt) >= r.lease()
}

// forget discards the observations, once this cluster owns the store.
func (w *rivalWatch) forget() {
	if w.isSaved {
		err := w.host.FS.Remove(path.Join(w.host.Dir, w.file))
		w.isSaved = err != nil && !errors.Is(err, fs.ErrNotExist) // the next call tries again
	}
	w.last, w.wasAlive = Record{}, false
}
