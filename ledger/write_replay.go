package ledger

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A write that is in flight during a seal has lookups that end before the seal point, so applying it
// searches the sealed entries in between. A replay repeats that search, and the segment may have been
// evicted by then. The member therefore keeps the results until a later seal point is in its manifest.
//
// Keeping the segment instead would let an idle ledger or a full disk hold a file indefinitely. The results
// are about as large as the keys of those writes, and remain valid when the segment is compacted.
//
// The results are stored in the folder of the key filters, and are not state either: without them, the
// applier searches the segments. A file holds a write command whose ops are the searches and whose
// lookups are the results. Its name has the seal point, and a hash of its content and of the ledger's
// root at that point, so a file that is corrupt or from another history is never used.

const (
	lookupsSuffix = ".lookups"
	// maxLookupsFileBytes exceeds the size of a command with MaxBatchOps of the longest keys.
	maxLookupsFileBytes = MaxBatchBytes
)

// A sealedSearch asks for the newest version of a key with from <= seq <= maxSeq, where maxSeq
// precedes a seal point.
type sealedSearch struct {
	key          string
	from, maxSeq uint64
}

// A sealedResult is a search and the version that it has found.
type sealedResult struct {
	sealedSearch
	version typedVersion
}

// sealLookups holds the searches of the commands between one seal point and the next.
type sealLookups struct {
	size uint64      // of the ledger at the seal point
	root merkle.Hash // likewise

	// Owned by the applier.
	versions map[sealedSearch]typedVersion
	isLoaded bool // versions includes the files of earlier processes

	unsaved []sealedResult // guarded by replayLookups.mu
}

// replayLookups keeps the results of the applier's searches in sealed entries.
type replayLookups struct {
	l *Ledger

	// Owned by the applier.
	current   *sealLookups // nil if no segment can be evicted
	isSaveDue bool         // an unsaved search has reached a segment
	hasWarned bool         // of the failure of the save that is due

	fileMu sync.Mutex // serializes the reads and writes of the files; acquired before mu
	mu     sync.Mutex
	seals  []*sealLookups // guarded by mu
}

// startSeal directs the following searches to the seal point at the ledger's current size.
func (r *replayLookups) startSeal() {
	if r.l.opts.Cold == nil || r.l.opts.RemoteMeta {
		return
	}
	frontier := r.l.tree.Load().Frontier()
	r.current = &sealLookups{size: frontier.Size(), root: frontier.Root(), versions: make(map[sealedSearch]typedVersion)}
	installed := r.l.peekView().state.TreeSize
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seals = slices.DeleteFunc(r.seals, func(s *sealLookups) bool {
		wasReplaced := s.size >= r.current.size // by a snapshot
		return s.size < installed || wasReplaced
	})
	r.seals = append(r.seals, r.current)
}

// newestVersion is like view.newestTypedVersion, but a replay can repeat it without the object store.
// The applier must search for versions in no other way.
func (r *replayLookups) newestVersion(v *view, key []byte, from, maxSeq uint64) (typedVersion, error) {
	s := r.current
	if s == nil || from >= s.size {
		return v.newestTypedVersion(key, from, maxSeq)
	}
	if maxSeq >= s.size {
		if x := newestIn(v.active, key, maxSeq); x.Exists {
			return x, nil
		}
	}
	if !s.isLoaded {
		s.isLoaded = r.load(s) == nil // After a failure, the segments have the same results.
	}
	search := sealedSearch{string(key), from, min(maxSeq, s.size-1)}
	if x, ok := s.versions[search]; ok {
		return x, nil
	}
	x, err := v.newestTypedVersion(key, from, search.maxSeq)
	if err != nil {
		return typedVersion{}, err
	}
	r.remember(s, sealedResult{search, x.withBalanceOnly()})
	return x, nil
}

// withBalanceOnly returns a copy of x that omits its value, unless that decides its balance.
func (x typedVersion) withBalanceOnly() typedVersion {
	kept := typedVersion{Lookup: x.Lookup, contentType: strings.Clone(x.contentType)}
	if kept.balance() != x.balance() {
		kept.value = bytes.Clone(x.value)
	}
	return kept
}

func (r *replayLookups) remember(s *sealLookups, result sealedResult) {
	s.versions[result.sealedSearch] = result.version
	r.mu.Lock()
	s.unsaved = append(s.unsaved, result)
	r.mu.Unlock()
	// The eviction of a segment that is installed after this test saves the result. The eviction of an
	// earlier one may already have passed that step.
	if result.from < r.l.peekView().state.TreeSize {
		r.isSaveDue = true
	}
}

// saveIfDue saves the results of a batch of commands that has searched a segment. A failure does not
// stop the applier, and the next batch tries again.
func (r *replayLookups) saveIfDue() {
	if !r.isSaveDue {
		return
	}
	err := r.saveThrough(math.MaxUint64)
	if err != nil && !r.hasWarned {
		r.l.opts.Logger.Warn("a restart may need the object store until the next seal", "error", err)
	}
	r.isSaveDue, r.hasWarned = err != nil, err != nil
}

// saveThrough durably stores all unsaved results. It must succeed before the entries up to lastSeq can
// be evicted, and reports only the failures that concern those entries. It is safe for concurrent use.
func (r *replayLookups) saveThrough(lastSeq uint64) error {
	if !r.l.opts.isAtFloor() {
		return nil
	}
	r.fileMu.Lock()
	defer r.fileMu.Unlock()
	r.mu.Lock()
	seals := slices.Clone(r.seals)
	r.mu.Unlock()
	for _, s := range seals {
		if s.size < r.l.peekView().state.TreeSize {
			continue // A replay starts after these commands.
		}
		left, err := r.save(s)
		if slices.ContainsFunc(left, func(x sealedResult) bool { return x.from <= lastSeq }) {
			return fmt.Errorf("save the lookups for a replay of the log: %w", err)
		}
	}
	return nil
}

// save stores the unsaved results of s. With an error, it returns those that it has not stored.
func (r *replayLookups) save(s *sealLookups) (left []sealedResult, _ error) {
	r.mu.Lock()
	left = s.unsaved
	r.mu.Unlock()
	for len(left) > 0 {
		n := min(len(left), MaxBatchOps)
		if err := r.writeFile(s, left[:n]); err != nil {
			return left, err
		}
		left = left[n:]
		r.mu.Lock()
		s.unsaved = s.unsaved[n:]
		r.mu.Unlock()
	}
	return nil, nil
}

// writeFile needs no temporary file, because a partial file does not match its name.
func (r *replayLookups) writeFile(s *sealLookups, results []sealedResult) error {
	data, err := encodeResults(s.size, results)
	if err != nil {
		return err
	}
	fsys, dir := r.l.opts.FS, r.l.dir.filterDir()
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	name := path.Join(dir, s.fileName(data))
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := fsys.Create(name)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, 0)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		_ = fsys.Remove(name) // on failure, load or the next seal removes it
		return err
	}
	return fsys.SyncDir(dir)
}

// load adds the results in the valid files of s to s.versions, and deletes the invalid files.
func (r *replayLookups) load(s *sealLookups) error {
	r.fileMu.Lock()
	defer r.fileMu.Unlock()
	fsys, dir := r.l.opts.FS, r.l.dir.filterDir()
	names, err := fsys.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		if size, ok := sealPointOfFile(name); !ok || size != s.size {
			continue
		}
		data, err := vfs.ReadFile(fsys, path.Join(dir, name), maxLookupsFileBytes)
		if err != nil {
			return err
		}
		if name != s.fileName(data) {
			_ = fsys.Remove(path.Join(dir, name)) // on failure, the next seal removes it
			continue
		}
		for _, result := range decodeResults(data) {
			s.versions[result.sealedSearch] = result.version
		}
	}
	return nil
}

func (s *sealLookups) fileName(data []byte) string {
	sum := sha256.Sum256(slices.Concat(s.root[:], data))
	return fmt.Sprintf("%d-%x%s", s.size, sum[:16], lookupsSuffix)
}

// sealPointOfFile returns the ledger size in the name of a file of lookups, or false for any other name.
func sealPointOfFile(name string) (size uint64, ok bool) {
	digits, _, _ := strings.Cut(name, "-")
	size, err := strconv.ParseUint(digits, 10, 64)
	return size, err == nil && strings.HasSuffix(name, lookupsSuffix)
}

// isNeededForReplay reports whether the named file has lookups of the log after v's manifest.
func (v *view) isNeededForReplay(name string) bool {
	size, ok := sealPointOfFile(name)
	return ok && size >= v.state.TreeSize
}

// encodeResults returns a write with one op for each result. The op has the version's content, and its
// condition lists the bounds of the search.
func encodeResults(size uint64, results []sealedResult) ([]byte, error) {
	w, found := new(Command), Lookups{Size: size}
	for _, x := range results {
		bounds := Condition{Kind: IfMatch, Seqs: []uint64{x.from, x.maxSeq}}
		w.Ops = append(w.Ops, WriteOp{Op: tlog.OpPut, Key: []byte(x.key), ContentType: x.version.contentType,
			Value: x.version.value, Conditions: []Condition{bounds}})
		found.Newest = append(found.Newest, x.version.Lookup)
	}
	return command.EncodeIndexed(w, found, nil)
}

// decodeResults reverses encodeResults. It returns nil for any other data.
func decodeResults(data []byte) (results []sealedResult) {
	c, err := command.Decode(data)
	if err != nil || len(c.Lookups.Newest) != len(c.Write.Ops) {
		return nil
	}
	for i, op := range c.Write.Ops {
		if len(op.Conditions) != 1 || len(op.Conditions[0].Seqs) != 2 {
			return nil
		}
		bounds := op.Conditions[0].Seqs
		results = append(results, sealedResult{sealedSearch{string(op.Key), bounds[0], bounds[1]},
			typedVersion{c.Lookups.Newest[i], op.ContentType, op.Value}})
	}
	return results
}
