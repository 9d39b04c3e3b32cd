package ledger

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// The files frozen_* serve only the frozen routes of package httpapi, and can go when those do. Change
// them only to fix a defect.
//
// On those routes, a tenant's proofs use extracts of its scope in place of segments; see
// docs/reference/format/extract.md. Each member keeps a chain of its own for each scope that it serves.
// A proof extends that chain if it needs to (frozen_build.go). A lost file costs only a rebuild.

const (
	// maxScopes is twice the number of access keys that a ledger can have.
	maxScopes = 40_000
	// scopeLifetime is how long an unused scope keeps its files. If scopes or disk space are short,
	// shortScopeLifetime applies.
	scopeLifetime, shortScopeLifetime = 7 * 24 * time.Hour, time.Minute
)

// A scopeChain holds the extracts of one scope. Its fields are guarded by extracts.mu.
type scopeChain struct {
	id        string
	links     []*storedExtract // adjacent from seq 0; replaced, never modified
	unloaded  []uint64         // the record seqs of the files that were found at the start
	usedAt    time.Time
	extension *extension // in flight; may be nil
	isMerging bool
}

// An extension is one attempt to extend a chain.
type extension struct {
	done chan struct{}
	err  error // valid once done is closed
}

func sizeOfChain(links []*storedExtract) uint64 {
	if len(links) == 0 {
		return 0
	}
	return links[len(links)-1].Size
}

// extracts holds the chains of all scopes. It is safe for concurrent use.
type extracts struct {
	l                        *Ledger
	smallBuilds, largeBuilds chan struct{}  // one token for each running build
	tasks                    sync.WaitGroup // started under mu, and not once the ledger is closing

	mu          sync.Mutex
	scopes      map[string]*scopeChain // by ID
	state       *recordSeqs            // identifies the state that has their records; Install replaces it
	sweptAt     time.Time
	temporaries uint64
}

func newExtracts(l *Ledger) *extracts {
	return &extracts{l: l, smallBuilds: make(chan struct{}, 16), largeBuilds: make(chan struct{}, 2)}
}

func (s *extracts) close() {
	s.mu.Lock()
	s.scopes, s.state = nil, nil
	s.mu.Unlock()
	s.tasks.Wait()
}

func (s *extracts) fileName(c *scopeChain, seq uint64) string {
	return path.Join(s.l.dir.extractDir(), c.id+"-"+strconv.FormatUint(seq, 10))
}

// chainOf returns the chain of a scope with its current links.
func (s *extracts) chainOf(scope stateproof.Scope) (*scopeChain, []*storedExtract, error) {
	id, now := fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q", []string(scope)))), s.l.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if state := s.l.peekView().records; s.state != state {
		if err := s.listFiles(now); err != nil {
			return nil, nil, err
		}
		s.state = state
	}
	if now.Sub(s.sweptAt) > time.Hour {
		s.sweep(scopeLifetime)
	}
	c := s.scopes[id]
	if c == nil {
		if len(s.scopes) >= maxScopes {
			s.sweep(shortScopeLifetime)
			if len(s.scopes) >= maxScopes {
				return nil, nil, fmt.Errorf("%w: this node already serves %d sets of prefixes", ErrNoExtract, maxScopes)
			}
		}
		c = &scopeChain{id: id}
		s.scopes[id] = c
	}
	c.usedAt = now
	return c, c.links, nil
}

// listFiles replaces the scopes with those of the folder. The caller must hold mu.
func (s *extracts) listFiles(now time.Time) error {
	names, err := s.l.opts.FS.List(s.l.dir.extractDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.scopes = make(map[string]*scopeChain)
	for _, name := range names {
		id, number, _ := strings.Cut(name, "-")
		if seq, err := strconv.ParseUint(number, 10, 64); err == nil {
			c := cmp.Or(s.scopes[id], &scopeChain{id: id, usedAt: now})
			s.scopes[id], c.unloaded = c, append(c.unloaded, seq)
		} else if s.temporaries == 0 { // left from a crash
			_ = s.l.opts.FS.Remove(path.Join(s.l.dir.extractDir(), name)) // the next start tries again
		}
	}
	return nil
}

// sweep drops the scopes that have not been used for that long. The caller must hold mu.
func (s *extracts) sweep(lifetime time.Duration) {
	s.sweptAt = s.l.opts.Now()
	maps.DeleteFunc(s.scopes, func(_ string, c *scopeChain) bool {
		if s.sweptAt.Sub(c.usedAt) < lifetime || c.extension != nil || c.isMerging {
			return false
		}
		for _, seq := range c.unloaded {
			s.removeFiles(&storedExtract{name: s.fileName(c, seq)})
		}
		s.removeFiles(c.links...)
		c.links, c.unloaded = nil, nil
		return true
	})
}

func (s *extracts) removeFiles(links ...*storedExtract) {
	for _, x := range links {
		if x.name != "" {
			_ = s.l.opts.FS.Remove(x.name) // the next start finds it again
		}
	}
}

// loadFiles returns the longest chain of the files with those record seqs, and removes the others. The
// ledger may have another history than when they were written, so open compares their roots.
func (s *extracts) loadFiles(c *scopeChain, scope stateproof.Scope, seqs []uint64) (links []*storedExtract, _ error) {
	var found []*storedExtract
	for _, seq := range seqs {
		x, err := s.l.extractAt(seq)
		if err != nil && !errors.Is(err, ErrNoExtract) {
			return nil, err
		}
		x.name = s.fileName(c, seq)
		info, statErr := s.l.opts.FS.Stat(x.name)
		if err != nil || statErr != nil || x.Kind != stateproof.ExtractVersions || !slices.Equal(x.Scope, scope) {
			s.removeFiles(x)
			continue
		}
		x.bytes, found = uint64(info.Size), append(found, x)
	}
	slices.SortFunc(found, func(a, b *storedExtract) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Size, a.Size))
	})
	for _, x := range found {
		if x.First == sizeOfChain(links) {
			links = append(links, x)
		} else {
			s.removeFiles(x)
		}
	}
	return links, nil
}

// open returns a reader of x. The caller must call release, even after an error.
func (s *extracts) open(x *storedExtract) (_ *extractfile.Reader, release func(), _ error) {
	if x.name == "" {
		r, err := extractfile.Open(bytes.NewReader(x.data), x.bytes, x.Count, x.Root)
		return r, func() {}, err
	}
	file, err := s.l.opts.FS.Open(x.name)
	if err != nil && !vfs.IsShortage(err) {
		err = fmt.Errorf("%w: %v", extractfile.ErrUnreadable, err)
	}
	if err != nil {
		return nil, func() {}, err
	}
	r, err := extractfile.Open(file, x.bytes, x.Count, x.Root)
	return r, func() { file.Close() }, err
}

// discardAfter reports whether err means that one of the links is unreadable. If so, it has the chain
// rebuilt, unless a link has merely been replaced.
func (s *extracts) discardAfter(err error, c *scopeChain, links []*storedExtract) bool {
	if !errors.Is(err, extractfile.ErrUnreadable) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(links, func(x *storedExtract) bool { return !slices.Contains(c.links, x) }) {
		s.l.metrics.extractFailures.Inc()
		s.l.opts.Logger.Warn("cannot read an extract; rebuilding it", "scope", c.id, "error", err)
		s.removeFiles(c.links...)
		c.links = nil
	}
	return true
}

// usage returns the number of scopes, and the size of their loaded extracts.
func (s *extracts) usage() (scopes int, bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.scopes {
		for _, x := range c.links {
			bytes += x.bytes
		}
	}
	return len(s.scopes), bytes
}
