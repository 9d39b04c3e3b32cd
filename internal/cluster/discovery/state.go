package discovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// State is what an empty node must not forget.
type State struct {
	// Instance tells this directory from all others, and stays its instance as a member.
	Instance uint64 `json:"instance,string"`
	// Ticket rises whenever the node stops backing somebody, which voids the proposals that name the ticket before.
	Ticket uint64 `json:"ticket,omitempty"`
	// Backs is the instance whose proposal the node would take; 0 for none.
	Backs uint64 `json:"backs,omitempty,string"`
	// Promise is the only cluster that the node may found; nil for none.
	Promise *Proposal `json:"promise,omitempty"`
	// Seen is a cluster of this name that the node has met. Once it is set, the node founds nothing.
	Seen string `json:"seen,omitempty"`
}

func (s *State) valid() bool {
	return s.Instance != 0 && validCluster(s.Seen) && (s.Promise == nil || s.Promise.valid() && s.Promise.Founder(s.Instance).NodeID != 0)
}

// backing is the state in which the node backs another instance, or none, and has promised nothing.
func (s State) backing(instance uint64) *State {
	if s.Backs != 0 {
		s.Ticket++
	}
	s.Backs, s.Promise = instance, nil
	return &s
}

// StateName is the file in which a data directory keeps its State until it is a member's.
const StateName = "DISCOVERY"

const (
	stateFormat   = 1
	maxStateBytes = 64 << 10
)

type stateFile struct {
	Format int `json:"format"`
	State
}

// ReadState returns what a directory has recorded; the zero State when it has nothing.
func ReadState(fsys vfs.FS, dir string) (State, error) {
	name := path.Join(dir, StateName)
	b, err := vfs.ReadFile(fsys, name, maxStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return State{}, nil
	}
	if err != nil {
		return State{}, err
	}
	var f stateFile
	err = json.Unmarshal(b, &f)
	if f.Format > stateFormat {
		return State{}, fmt.Errorf("%s has format %d, this program knows %d; start the version that wrote it", name, f.Format, stateFormat)
	}
	if err != nil || f.Format != stateFormat || !f.valid() {
		return State{}, &vfs.CorruptError{File: name, Reason: "no record of discovery"}
	}
	return f.State, nil
}

// WriteState makes a state durable.
func WriteState(fsys vfs.FS, dir string, s State) error {
	b, err := json.MarshalIndent(stateFile{stateFormat, s}, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, StateName, append(b, '\n'))
}
