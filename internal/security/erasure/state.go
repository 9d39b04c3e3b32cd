package erasure

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// Setting is the name of the manifest setting that holds the State at the seal point.
const Setting = "erasure"

// MaxPending limits the erasures that are ordered but not complete.
const MaxPending = 1024

var (
	// ErrStale indicates that a Change was derived from an earlier revision.
	ErrStale = errors.New("another change of a subject came first")
	// ErrTooManyPending indicates that a Change would exceed MaxPending.
	ErrTooManyPending = fmt.Errorf("%d erasures are waiting for the key store; restore access to it first", MaxPending)
)

// A StoreID identifies a key store and its backups. It is random.
type StoreID [16]byte

// State is the replicated state of erasure. It is immutable. The zero State is that of a ledger
// without a key store.
type State struct {
	Store    StoreID
	Revision uint64      // the number of changes
	Pending  []SubjectID // the subjects whose Status is pending
}

// HasStatuses reports whether any subject has a Status.
func (s *State) HasStatuses() bool { return s.Revision > 1 }

// A Change appends one system entry. The first change of a ledger records its key store, and every
// other one replaces the Status of a subject.
type Change struct {
	Revision uint64 // of the State in which the proposer read the previous Status
	Store    StoreID
	Subject  SubjectID
	Status   Status
}

// Entry returns the key and the value that c appends.
func (c *Change) Entry() (key, value []byte) {
	if c.Revision == 0 {
		return []byte(StoreKey), fmt.Appendf(nil, `{"key_store":"%x"}`, c.Store)
	}
	return StatusKey(c.Subject), c.Status.Encode()
}

// Apply returns the state after c, or ErrStale or ErrTooManyPending.
func (s *State) Apply(c *Change) (*State, error) {
	switch {
	case c.Revision != s.Revision:
		return nil, ErrStale
	case c.Revision == 0:
		return &State{Store: c.Store, Revision: 1}, nil
	}
	pending := slices.DeleteFunc(slices.Clone(s.Pending), func(id SubjectID) bool { return id == c.Subject })
	if c.Status.IsPending() {
		pending = append(pending, c.Subject)
	}
	if len(pending) > MaxPending {
		return nil, ErrTooManyPending
	}
	return &State{Store: s.Store, Revision: s.Revision + 1, Pending: pending}, nil
}

const stateVersion = 1

// Encode returns the value of the Setting, which is empty for the zero State.
func (s *State) Encode() string {
	if s.Revision == 0 {
		return ""
	}
	b := binary.BigEndian.AppendUint64(append([]byte{stateVersion}, s.Store[:]...), s.Revision)
	for _, id := range s.Pending {
		b = append(b, id[:]...)
	}
	return base64.StdEncoding.EncodeToString(b)
}

// DecodeState reverses State.Encode.
func DecodeState(setting string) (*State, error) {
	s := new(State)
	if setting == "" {
		return s, nil
	}
	b, err := base64.StdEncoding.Strict().DecodeString(setting)
	d := wire.NewDecoder(b)
	d.FailIf(err != nil || d.U8() != stateVersion)
	d.Copy(s.Store[:])
	s.Revision = d.BE64()
	for !d.Failed() && d.Left() > 0 {
		var id SubjectID
		d.Copy(id[:])
		s.Pending = append(s.Pending, id)
	}
	if !d.Done() || s.Revision == 0 || len(s.Pending) > MaxPending {
		return nil, fmt.Errorf("the setting %s is malformed", Setting)
	}
	return s, nil
}
