package signer

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// KeyFileOptions configures KeyFiles.
type KeyFileOptions struct {
	FS  vfs.FS
	Dir string // the data directory
	// Supplied is the operator's key file, or "". It is never written.
	Supplied string
	// Wrap stores the keys in Dir wrapped, once the directory is at identity.Floor.
	// Without it, wrapped keys are stored in plaintext again.
	Wrap bool
	// Master returns the master keys, or nil until they have arrived. It is nil if the node has none.
	Master func() *subject.MasterKeys
	Logger *slog.Logger // nil discards the log
}

// KeyFiles reads a node's two key files, and keeps its own file in the configured form. It is safe for
// concurrent use.
//
// A wrapped line that the current master keys do not open is locked. A locked line is never changed or
// removed, because the master key may be the wrong one, and the line may be the key's last copy.
type KeyFiles struct {
	opts KeyFileOptions

	mu sync.Mutex // held while the files are read or written
	// unwrapped holds the keys that this process has had in a wrapped line, by verifier key. They stay
	// usable if a reload brings the wrong master key.
	unwrapped map[string]*sign.Key

	// supplied and own are the lines of the files when they were last read or written.
	supplied, own atomic.Pointer[[]keyLine]
	// loadedWith holds the master keys of the last Load, or nil.
	loadedWith atomic.Pointer[subject.MasterKeys]
}

// NewKeyFiles returns KeyFiles that have read nothing yet.
func NewKeyFiles(o KeyFileOptions) *KeyFiles {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	f := &KeyFiles{opts: o, unwrapped: make(map[string]*sign.Key)}
	f.supplied.Store(new([]keyLine))
	f.own.Store(new([]keyLine))
	return f
}

// Load reads both files, and returns the keys that are not locked, the supplied ones first. It writes
// nothing. Errors are of type *KeyFileError.
func (f *KeyFiles) Load() ([]*sign.Key, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	master := f.master()
	supplied, err := f.readSupplied(master)
	if err != nil {
		return nil, err
	}
	own, err := f.readOwn(master)
	if err != nil {
		return nil, err
	}
	f.supplied.Store(&supplied)
	f.own.Store(&own)
	f.loadedWith.Store(master)
	return f.keysOf(slices.Concat(supplied, own)), nil
}

func (f *KeyFiles) master() *subject.MasterKeys {
	if f.opts.Master == nil {
		return nil
	}
	return f.opts.Master()
}

func (f *KeyFiles) readSupplied(master *subject.MasterKeys) ([]keyLine, error) {
	if f.opts.Supplied == "" {
		return nil, nil
	}
	// Secret stores mount files group-readable.
	lines, err := readKeyLines(f.opts.FS, f.opts.Supplied, groupWriteBit|otherBits, master)
	if invalid, ok := errors.AsType[*KeyFileError](err); ok {
		invalid.IsSupplied = true
	}
	return lines, err
}

// readOwn returns no lines if the file does not exist. It accepts a group-writable file, because
// RestrictKeyFile can correct that mode.
func (f *KeyFiles) readOwn(master *subject.MasterKeys) ([]keyLine, error) {
	if _, err := f.opts.FS.Stat(f.ownName()); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return readKeyLines(f.opts.FS, f.ownName(), otherBits, master)
}

func (f *KeyFiles) ownName() string { return path.Join(f.opts.Dir, KeyFileName) }

// keysOf returns the distinct keys in lines that this process knows. f.mu must be held.
func (f *KeyFiles) keysOf(lines []keyLine) (keys []*sign.Key) {
	for _, line := range lines {
		key := line.key
		if line.isLocked() {
			key = f.unwrapped[line.verifier]
		} else if line.isWrapped {
			f.unwrapped[line.verifier] = key
		}
		if key != nil && !hasVerifier(keys, line.verifier) {
			keys = append(keys, key)
		}
	}
	return keys
}

func hasVerifier(keys []*sign.Key, verifier string) bool {
	return slices.ContainsFunc(keys, func(k *sign.Key) bool { return k.Verifier() == verifier })
}

// SuppliedOrigins returns the origin of each key in the operator's file, locked or not.
func (f *KeyFiles) SuppliedOrigins() (origins []string) {
	for _, line := range *f.supplied.Load() {
		origins = append(origins, originOf(line.verifier))
	}
	return origins
}

func originOf(verifier string) string {
	origin, _, _ := strings.Cut(verifier, "+")
	return origin
}

// OwnVerifiers returns the verifier keys of the keys that only the node's own file holds.
func (f *KeyFiles) OwnVerifiers() (verifiers []string) {
	supplied := *f.supplied.Load()
	for _, line := range *f.own.Load() {
		if !slices.ContainsFunc(supplied, func(other keyLine) bool { return other.verifier == line.verifier }) {
			verifiers = append(verifiers, line.verifier)
		}
	}
	return verifiers
}

// wrappedVerifiers returns the verifier keys of the wrapped lines in both files. f may be nil.
func (f *KeyFiles) wrappedVerifiers() (verifiers []string) {
	if f == nil {
		return nil
	}
	for _, line := range slices.Concat(*f.supplied.Load(), *f.own.Load()) {
		if line.isWrapped {
			verifiers = append(verifiers, line.verifier)
		}
	}
	return verifiers
}

// wraps reports whether the node is configured to wrap its keys. f may be nil.
func (f *KeyFiles) wraps() bool { return f != nil && f.opts.Wrap }

// awaitsMaster reports whether the node has a key service that had not delivered every master key
// at the last Load. f may be nil.
func (f *KeyFiles) awaitsMaster() bool {
	return f != nil && f.opts.Master != nil && !f.loadedWith.Load().IsComplete()
}

// awaitsFirstMaster is like awaitsMaster for the master key that wraps.
func (f *KeyFiles) awaitsFirstMaster() bool {
	return f.awaitsMaster() && !f.loadedWith.Load().CanWrap()
}

// hasPlaintext reports whether the node's own file holds a key in plaintext.
func (f *KeyFiles) hasPlaintext() bool {
	return slices.ContainsFunc(*f.own.Load(), func(line keyLine) bool { return !line.isWrapped })
}

// hasOutdatedSupplied reports whether the operator's file, which is never written, has a key that only
// a master key other than the first one opens. f may be nil.
func (f *KeyFiles) hasOutdatedSupplied() bool {
	if f == nil || f.awaitsFirstMaster() {
		return false
	}
	return slices.ContainsFunc(*f.supplied.Load(), func(line keyLine) bool {
		return line.isWrapped && !line.isLocked() && !line.isCurrent
	})
}

// Add durably adds a key to the node's own file. If keys must be wrapped and the first master key
// has not arrived, it fails unless the file has that key already. Errors are of type *KeyFileError.
func (f *KeyFiles) Add(key *sign.Key) error { return f.rewrite(key) }

// rewrite brings the node's own file into the configured form, and adds a key unless that is nil. The
// caller must hold the lock of the data directory.
func (f *KeyFiles) rewrite(added *sign.Key) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	master := f.master()
	old, err := f.readOwn(master)
	if err != nil {
		return err
	}
	mustWrap, err := f.mustWrap(old)
	if err != nil {
		return err
	}
	if mustWrap && !master.CanWrap() {
		return f.addWithoutMaster(old, added)
	}
	keys := f.keysOf(old)
	if added != nil && !hasVerifier(keys, added.Verifier()) {
		keys = append(keys, added)
	}
	lines := slices.DeleteFunc(slices.Clone(old), func(line keyLine) bool { return !line.isLocked() })
	locked := len(lines)
	for _, key := range keys[max(0, len(keys)-maxKeys):] {
		if mustWrap {
			lines = append(lines, wrappedLine(key, master, old))
			f.unwrapped[key.Verifier()] = key
		} else {
			lines = append(lines, plainLine(key))
		}
	}
	if locked > 0 && master.IsComplete() {
		f.opts.Logger.Warn("no master key opens some lines of the signing key file; keeping them", "file", f.ownName(), "lines", locked)
	}
	if !hasSameLines(lines, old) {
		if err := writeKeyLines(f.opts.FS, f.opts.Dir, lines); err != nil {
			return err
		}
		f.logRewrite(old, mustWrap)
	}
	f.own.Store(&lines)
	return nil
}

// mustWrap reports whether the keys in the node's own file, which has lines, are to be stored wrapped.
func (f *KeyFiles) mustWrap(lines []keyLine) (bool, error) {
	if !f.opts.Wrap {
		return false, nil
	}
	if slices.ContainsFunc(lines, func(line keyLine) bool { return line.isWrapped }) {
		// A release at level 8 or 9 has wrapped them, or an operator has copied the file.
		return true, nil
	}
	id, err := identity.Read(f.opts.FS, f.opts.Dir)
	if err != nil {
		return false, &KeyFileError{File: f.ownName(), Problem: fmt.Sprintf("cannot be written, because the feature level is unknown: %v", err)}
	}
	return id != nil && id.Level() >= identity.Floor, nil
}

// addWithoutMaster accepts only a key that lines already hold. added may be nil.
func (f *KeyFiles) addWithoutMaster(lines []keyLine, added *sign.Key) error {
	if added == nil {
		return nil
	}
	if !slices.ContainsFunc(lines, func(line keyLine) bool { return line.verifier == added.Verifier() }) {
		return &KeyFileError{File: f.ownName(), Problem: "cannot be written, because " + subject.ErrNoMaster.Error()}
	}
	f.unwrapped[added.Verifier()] = added
	return nil
}

// hasSameLines reports whether a and b differ at most in the order and the repetition of lines.
func hasSameLines(a, b []keyLine) bool {
	texts := func(lines []keyLine) (out []string) {
		for _, line := range lines {
			out = append(out, line.text)
		}
		slices.Sort(out)
		return slices.Compact(out)
	}
	return slices.Equal(texts(a), texts(b))
}

func (f *KeyFiles) logRewrite(old []keyLine, isWrapped bool) {
	hasUnwrapped := slices.ContainsFunc(old, func(line keyLine) bool { return line.isWrapped && !line.isLocked() })
	switch {
	case isWrapped:
		f.opts.Logger.Info("wrapped the signing keys with the first master key", "file", f.ownName())
	case hasUnwrapped:
		f.opts.Logger.Warn("stored the signing keys in plaintext, because signing.wrap_key is off", "file", f.ownName())
	}
}

// HasWrappedKeys reports whether the key file of a data directory is valid and has a wrapped key.
func HasWrappedKeys(fsys vfs.FS, dir string) bool {
	f := NewKeyFiles(KeyFileOptions{FS: fsys, Dir: dir})
	_, err := f.Load()
	return err == nil && len(f.wrappedVerifiers()) > 0
}
