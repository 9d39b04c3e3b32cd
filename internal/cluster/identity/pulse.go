package identity

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// PulseName is the file that holds the Pulses of a data directory, from LevelDisasters on.
const PulseName = "PULSE"

// A Pulse is a counter that a running member increments in its data directory, and then sends to
// the other members. A directory whose pulse is lower than one that they have received is a copy.
type Pulse struct {
	NodeID   uint64   `json:"node_id"`
	Instance Instance `json:"instance"`
	Count    uint64   `json:"count"`
}

// Pulses holds a member's own pulse, and the last one that it has received from each other member.
type Pulses []Pulse

// CountOf returns the count of a data directory, or 0 if it is unknown.
func (p Pulses) CountOf(nodeID uint64, instance Instance) uint64 {
	for _, pulse := range p {
		if pulse.NodeID == nodeID && pulse.Instance == instance {
			return pulse.Count
		}
	}
	return 0
}

// ReadPulses returns the pulses in dir, or none if the file does not exist. It returns a
// *vfs.CorruptError if the file is invalid.
func ReadPulses(fsys vfs.FS, dir string) (Pulses, error) {
	name := path.Join(dir, PulseName)
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var p Pulses
	if err := json.Unmarshal(b, &p); err != nil {
		return nil, &vfs.CorruptError{File: name, Reason: err.Error()}
	}
	return p, nil
}

// Write atomically and durably replaces the pulses in dir.
func (p Pulses) Write(fsys vfs.FS, dir string) error {
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, PulseName, append(b, '\n'))
}
