package discovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// State is an empty node's durable discovery state.
type State struct {
	// Instance identifies this directory, and remains its instance ID as a member.
	Instance uint64 `json:"instance,string"`
	// Ticket increases whenever the node stops backing a proposer, which voids proposals that name
	// an earlier ticket.
	Ticket uint64 `json:"ticket,omitempty"`
	// Backs is the instance whose proposal the node would accept, or 0.
	Backs uint64 `json:"backs,omitempty,string"`
	// Promise is the only cluster that the node may bootstrap, or nil.
	Promise *Proposal `json:"promise,omitempty"`
	// Seen is a cluster with this name that the node has encountered. Once it is set, the node
	// never bootstraps.
	Seen string `json:"seen,omitempty"`
}

func (s *State) isValid() bool {
	return s.Instance != 0 && isValidCluster(s.Seen) && (s.Promise == nil || (s.Promise.isValid() && s.Promise.Member(s.Instance).NodeID != 0))
}

// withBacking returns a state that backs the given instance (0 for none) and has no promise.
func (s State) withBacking(instance uint64) *State {
	if s.Backs != 0 {
		s.Ticket++
	}
	s.Backs, s.Promise = instance, nil
	return &s
}

// StateName is the file that holds a data directory's State until the node is a member.
const StateName = "DISCOVERY"

const (
	stateFormat   = 1
	maxStateBytes = 64 << 10
)

type stateFile struct {
	Format int `json:"format"`
	State
}

// ReadState returns the directory's state, or the zero State if there is none.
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
		return State{}, fmt.Errorf("%s has format %d, but this binary supports %d; start the version that wrote it", name, f.Format, stateFormat)
	}
	if err != nil || f.Format != stateFormat || !f.isValid() {
		return State{}, &vfs.CorruptError{File: name, Reason: "invalid discovery state"}
	}
	return f.State, nil
}

// WriteState persists s.
func WriteState(fsys vfs.FS, dir string, s State) error {
	b, err := json.MarshalIndent(stateFile{stateFormat, s}, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, StateName, append(b, '\n'))
}
