package identity

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// PulseName is the file that holds the Pulses of a data directory.
const PulseName = "PULSE"

// A Pulse is a counter that a running member increments in its data directory, and then sends to
// the other members. A directory whose count is lower than one that they have received is a copy.
type Pulse struct {
	// Series is chosen at random whenever a directory starts counting from the beginning, and is
	// never 0. Counts of different series cannot be compared.
	Series uint32 `json:"series"`
	Count  uint64 `json:"count"`
}

// IsAfter reports whether p is a later pulse of the same series as other.
func (p Pulse) IsAfter(other Pulse) bool { return p.Series == other.Series && p.Count > other.Count }

// A MemberPulse is the pulse of one member's data directory.
type MemberPulse struct {
	NodeID   uint64   `json:"node_id"`
	Instance Instance `json:"instance"`
	Pulse
}

// Pulses holds a member's own pulse, and the last one that it has received from each other member.
type Pulses []MemberPulse

// Of returns the pulse of a data directory, or the zero Pulse if it is unknown.
func (p Pulses) Of(nodeID uint64, instance Instance) Pulse {
	for _, m := range p {
		if m.NodeID == nodeID && m.Instance == instance {
			return m.Pulse
		}
	}
	return Pulse{}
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
