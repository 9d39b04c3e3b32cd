package erasure

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// ContentType is the content type of this package's system entries.
const ContentType = "application/json"

// StoreKey is the key of the entry that records which key store a ledger uses.
const StoreKey = system.StatusPrefix

// MaxProvenSubjects limits the subjects whose statuses one request can ask a node to prove.
const MaxProvenSubjects = 1000

// A Status is the value of a subject's system entry. A subject without one has the zero Status.
type Status struct {
	// Erased is the last generation whose erasure was ordered. Its values can no longer be read.
	Erased uint32 `json:"erased_through"`
	// Destroyed is the last generation whose keys are known to be gone from the key store.
	Destroyed uint32 `json:"destroyed_through"`
	Hold      bool   `json:"hold"` // a legal hold prevents further erasure
}

// IsErased reports whether s erases the values of a key of its subject.
func (s Status) IsErased(key KeyID) bool { return key.Generation <= s.Erased }

// IsPending reports whether an erasure is ordered but not complete.
func (s Status) IsPending() bool { return s.Destroyed < s.Erased }

// CanFollow reports whether s is a valid next version of old.
func (s Status) CanFollow(old Status) bool {
	return s.Erased >= old.Erased && s.Destroyed >= old.Destroyed && !(old.Hold && s.Erased > old.Erased)
}

// Encode returns the only valid encoding of s.
func (s Status) Encode() []byte {
	return fmt.Appendf(nil, `{"erased_through":%d,"destroyed_through":%d,"hold":%t}`, s.Erased, s.Destroyed, s.Hold)
}

// ParseStatus reverses Status.Encode.
func ParseStatus(value []byte) (s Status, err error) {
	if json.Unmarshal(value, &s) != nil || !bytes.Equal(s.Encode(), value) || s.Destroyed > s.Erased {
		return Status{}, errors.New("the status of the subject is malformed")
	}
	return s, nil
}

// StatusKey returns the key of a subject's status.
func StatusKey(id SubjectID) []byte {
	return append(append(make([]byte, 0, len(system.StatusPrefix)+len(id)), system.StatusPrefix...), id[:]...)
}

// ParseStatusKey reverses StatusKey.
func ParseStatusKey(key []byte) (id SubjectID, ok bool) {
	rest, ok := bytes.CutPrefix(key, []byte(system.StatusPrefix))
	if !ok || len(rest) != len(id) {
		return id, false
	}
	return SubjectID(rest), true
}
