package ledger

import (
	"maps"
	"slices"
	"sync"
)

// fileRefs counts the users of files. Its methods are safe for concurrent use.
type fileRefs struct {
	wake func() // tells the compactor that a file may have become removable; it does not block

	mu       sync.Mutex
	obsolete []string       // ids of segments of which files may be removable; guarded by mu
	held     map[string]int // how many tables and copies read a file, by its name; guarded by mu
	pins     map[string]int // how many stagings and moves use a segment's files, by its id; guarded by mu
}

// newFileRefs returns an empty table. It calls wake, which must not block, when a file may have become removable.
func newFileRefs(wake func()) *fileRefs {
	return &fileRefs{wake: wake, held: make(map[string]int), pins: make(map[string]int)}
}

// Hold keeps a file until Release, whatever becomes of its segment. It is called before the file is opened.
func (u *fileRefs) Hold(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held[name]++
}

// Release ends one Hold.
func (u *fileRefs) Release(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.held[name]--; u.held[name] > 0 {
		return
	}
	delete(u.held, name)
	if len(u.obsolete) > 0 {
		u.wake()
	}
}

// Pin keeps all files of a segment until Unpin, whether the manifest lists it or not.
func (u *fileRefs) Pin(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pins[id]++
}

// Unpin ends one Pin.
func (u *fileRefs) Unpin(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.pins[id]--; u.pins[id] == 0 {
		delete(u.pins, id)
		u.wake()
	}
}

// Pinned says whether a segment is pinned.
func (u *fileRefs) Pinned(id string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.pins[id] > 0
}

// MarkObsolete has those files of a segment removed that the state does not need, once they are not in use.
func (u *fileRefs) MarkObsolete(id string) {
	u.mu.Lock()
	if !slices.Contains(u.obsolete, id) {
		u.obsolete = append(u.obsolete, id)
	}
	u.mu.Unlock()
	u.wake()
}

// Pins returns how often each pinned segment is.
func (u *fileRefs) Pins() map[string]int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.pins)
}

// HasObsolete says whether Collect has anything to look at.
func (u *fileRefs) HasObsolete() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.obsolete) > 0
}

// Collect calls remove for those unneeded files of obsolete segments that are not in use. Nobody can begin to use a file meanwhile, so
// both functions must be quick. A file that is not gone is offered again by the next call.
func (u *fileRefs) Collect(unneeded func(id string) []string, remove func(name string) (gone bool)) {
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
