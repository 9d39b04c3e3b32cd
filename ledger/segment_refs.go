package ledger

import (
	"slices"
	"sync"
)

// fileRefs tracks which segment files are in use or obsolete. It is safe for concurrent use.
type fileRefs struct {
	wake func() // wakes the compactor when a file may be removable; must not block

	mu       sync.Mutex
	obsolete []string       // IDs of segments that may have removable files; guarded by mu
	held     map[string]int // number of readers, by file name; guarded by mu
	pins     map[string]int // number of stagings and moves, by segment ID; guarded by mu
}

// newFileRefs returns an empty table. It calls wake, which must not block, when a file may have
// become removable.
func newFileRefs(wake func()) *fileRefs {
	return &fileRefs{wake: wake, held: make(map[string]int), pins: make(map[string]int)}
}

// hold prevents the removal of a file until release. It must be called before the file is opened.
func (u *fileRefs) hold(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held[name]++
}

// release undoes one call to hold.
func (u *fileRefs) release(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held[name]--
	if u.held[name] > 0 {
		return
	}
	delete(u.held, name)
	if len(u.obsolete) > 0 {
		u.wake()
	}
}

// pin prevents the removal of a segment's files until unpin, even if the manifest does not list it.
func (u *fileRefs) pin(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pins[id]++
}

// unpin undoes one call to pin.
func (u *fileRefs) unpin(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pins[id]--
	if u.pins[id] == 0 {
		delete(u.pins, id)
		u.wake()
	}
}

// isPinned reports whether a segment is pinned.
func (u *fileRefs) isPinned(id string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.pins[id] > 0
}

// markObsolete schedules the removal of a segment's unneeded files once they are not in use.
func (u *fileRefs) markObsolete(id string) {
	u.mu.Lock()
	if !slices.Contains(u.obsolete, id) {
		u.obsolete = append(u.obsolete, id)
	}
	u.mu.Unlock()
	u.wake()
}

// hasObsolete reports whether collect has any work.
func (u *fileRefs) hasObsolete() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.obsolete) > 0
}

// collect calls remove for each unneeded, unused file of an obsolete segment. It blocks new users
// of any file, so both callbacks must be fast. The next call retries files that were not removed.
func (u *fileRefs) collect(unneeded func(id string) []string, remove func(name string) (gone bool)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.obsolete = slices.DeleteFunc(u.obsolete, func(id string) bool {
		if u.pins[id] > 0 {
			return false
		}
		done := true
		for _, name := range unneeded(id) {
			if u.held[name] > 0 || !remove(name) {
				done = false
			}
		}
		return done
	})
}
