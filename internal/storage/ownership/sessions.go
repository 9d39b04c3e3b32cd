package ownership

import (
	"slices"
	"sync"
)

// A Session is a random number that a member draws when it opens its data directory. Only the
// members that run beside it receive it, so a copy of the directory does not know it.
type Session uint64

// maxSessions limits the sessions that a process remembers. It is several times the number of
// members, each of which announces its own session and those of its stores.
const maxSessions = 1024

// Sessions holds the sessions that a process has drawn or received from the members of its
// cluster. The zero value is ready to use.
type Sessions struct {
	mu    sync.Mutex
	known []Session // least recently added first
}

// Add remembers a session.
func (s *Sessions) Add(id Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = append(slices.DeleteFunc(s.known, func(k Session) bool { return k == id }), id)
	if len(s.known) > maxSessions {
		s.known = slices.Delete(s.known, 0, 1)
	}
}

// Has reports whether a session is known.
func (s *Sessions) Has(id Session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return id != 0 && slices.Contains(s.known, id)
}
