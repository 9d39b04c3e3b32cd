package fsck

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A state file has stateMagic, the SHA-256 of the rest, and a State in the gob encoding.
const (
	stateMagic    = "scribe fsck state 1\n"
	maxStateBytes = 1 << 30
)

// A State is what the clean incremental checks of an archive have established. The zero value
// precedes the first check.
type State struct {
	Archive string // the store's name
	Runs    uint64
	Size    uint64 // of the last checked checkpoint
	Root    merkle.Hash

	Segments map[merkle.Hash]shareSums // the verified objects, by their SHA-256
	Names    map[string]bool           // the names of the checked segments and window parts

	// The remaining fields continue the checks that span all entries.
	Records []savedRecord                // recordCheck.line
	Keys    map[erasure.KeyID]bool       // keyUses.keys
	Erased  map[erasure.SubjectID]uint32 // keyUses.erased
}

type savedRecord struct {
	Seq        uint64
	Descriptor tlog.Descriptor
}

// LoadState reads a state file. It returns the zero State if the file is missing or empty.
func LoadState(fsys vfs.FS, name string) (*State, error) {
	data, err := vfs.ReadFile(fsys, name, maxStateBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the state file: %w", err)
	}
	if len(data) == 0 {
		return new(State), nil
	}
	rest, isState := bytes.CutPrefix(data, []byte(stateMagic))
	if !isState {
		return nil, fmt.Errorf("%s is not a state file of this version of fsck; name another file", name)
	}
	isIntact := len(rest) >= sha256.Size && sha256.Sum256(rest[sha256.Size:]) == [sha256.Size]byte(rest)
	// Package gob would allocate a nil map for as many entries as the file announces, without any limit.
	s := &State{
		Segments: make(map[merkle.Hash]shareSums),
		Names:    make(map[string]bool),
		Keys:     make(map[erasure.KeyID]bool),
		Erased:   make(map[erasure.SubjectID]uint32),
	}
	if !isIntact || gob.NewDecoder(bytes.NewReader(rest[sha256.Size:])).Decode(s) != nil {
		return nil, fmt.Errorf("the state file %s is corrupt; delete it, and the next run checks everything", name)
	}
	return s, nil
}

// Encode returns the content of a state file.
func (s *State) Encode() ([]byte, error) {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(s); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(body.Bytes())
	return bytes.Join([][]byte{[]byte(stateMagic), sum[:], body.Bytes()}, nil), nil
}
