package signer

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/vfs"
)

// SourcesFileName names a file in the data directory. It records the source of each key in the
// node's own key file. Each line is a source and a verifier key, separated by a space. It
// is a separate file so that older versions can still read the key file.
const SourcesFileName = "signing-key-sources"

// maxSourcesBytes limits the size of that file. A verifier key is shorter than its private key.
const maxSourcesBytes = 64 << 10

// A source describes how a node got a private key.
type source string

const (
	// sourceGenerated is a key that a member generated. No other key is sent without TLS.
	sourceGenerated source = "generated"
	// sourceOther is a key that an operator supplied or may have supplied. A key that arrives over
	// TLS does not state its source.
	sourceOther source = "other"
	// sourceUnrecorded is a key that an older version stored. It is never written to the file.
	sourceUnrecorded source = "unrecorded"
)

// Sources records the source of each of a node's private keys. It is safe for concurrent use. A nil
// *Sources records nothing.
type Sources struct {
	fsys       vfs.FS
	dir        string
	unrecorded []string // verifier keys that were only in the node's own key file at startup

	mu    sync.Mutex
	lines []string // the lines of the file, oldest first
}

// OpenSources reads the sources of the keys in dir. own is the result of KeyFiles.OwnVerifiers. Errors
// are of type *KeyFileError.
func OpenSources(fsys vfs.FS, dir string, own []string) (*Sources, error) {
	name := path.Join(dir, SourcesFileName)
	b, err := vfs.ReadFile(fsys, name, maxSourcesBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, &KeyFileError{File: name, Problem: fmt.Sprintf("cannot be read: %v", keyFileReason(err))}
	}
	lines := strings.FieldsFunc(string(b), func(r rune) bool { return r == '\n' })
	return &Sources{fsys: fsys, dir: dir, unrecorded: own, lines: lines}, nil
}

// of returns the source of the private key for a verifier key.
func (s *Sources) of(verifier string) source {
	if s == nil {
		return sourceOther
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case slices.Contains(s.lines, string(sourceGenerated)+" "+verifier):
		return sourceGenerated
	case slices.Contains(s.unrecorded, verifier) && !slices.ContainsFunc(s.lines, isSourceOf(verifier)):
		return sourceUnrecorded
	}
	return sourceOther
}

// record durably sets the source of a key. It forgets all but the newest maxKeys sources.
func (s *Sources) record(verifier string, from source) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := append(slices.DeleteFunc(slices.Clone(s.lines), isSourceOf(verifier)), string(from)+" "+verifier)
	lines = lines[max(0, len(lines)-maxKeys):]
	if err := vfs.WriteFileAtomic(s.fsys, s.dir, SourcesFileName, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
		return &KeyFileError{File: path.Join(s.dir, SourcesFileName), Problem: fmt.Sprintf("cannot be written: %v", keyFileReason(err))}
	}
	s.lines = lines
	return nil
}

func isSourceOf(verifier string) func(line string) bool {
	return func(line string) bool { return strings.Contains(line, verifier) }
}
