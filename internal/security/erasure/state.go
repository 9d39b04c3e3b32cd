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

// MaxPending limits the erasures that are ordered but not complete, so that the Setting stays below
// 1 MiB.
const MaxPending = 48000

var (
	// ErrStale indicates that a Change was derived from an earlier revision.
	ErrStale = errors.New("another change of a subject came first")
	// ErrTooManyPending indicates that a Change would exceed MaxPending.
	ErrTooManyPending = errors.New("too many erasures are waiting for their keys to be destroyed")
)

// A StoreID identifies a key store and its backups. It is random.
type StoreID [16]byte

// State is the replicated state of erasure. It is immutable. The zero State is that of a ledger
// without a key store.
type State struct {
	Store    StoreID
	Revision uint64      // the number of changes
	Pending  []SubjectID // the subjects whose Status is pending

	Losses      uint32 // the number of changes that were a Loss
	LostThrough uint32 // the last generation of the key stores that Store has replaced

	// Retention has a setting of its own. Apply leaves it as it is, because it depends on the entry.
	Retention Retention
}

// HasStatuses reports whether any subject has a Status.
func (s *State) HasStatuses() bool { return s.Revision > 1 }

// A Change appends system entries. The first change of a ledger records its key store. Every other
// one records a Loss, or else replaces the Status of a subject.
type Change struct {
	Revision uint64 // of the State in which the proposer read the previous Status
	Store    StoreID
	Subject  SubjectID
	Status   Status
	Loss     *Loss
}

// Entries yields the keys and the values that c appends.
func (c *Change) Entries(yield func(key, value []byte) bool) {
	switch {
	case c.Revision == 0:
		yield([]byte(StoreKey), fmt.Appendf(nil, `{"key_store":"%x"}`, c.Store))
	case c.Loss == nil:
		yield(StatusKey(c.Subject), c.Status.Encode())
	default:
		for _, marker := range c.Loss.Markers() {
			if !yield(StatusKey(marker), Status{}.Encode()) {
				return
			}
		}
	}
}

// Apply returns the state after c, or ErrStale or ErrTooManyPending.
func (s *State) Apply(c *Change) (*State, error) {
	switch {
	case c.Revision != s.Revision:
		return nil, ErrStale
	case c.Revision == 0:
		return &State{Store: c.Store, Revision: 1}, nil
	}
	next := *s
	next.Revision++
	if c.Loss != nil {
		next.Losses++
		if len(c.Loss.Keys) == 0 {
			next.Store, next.LostThrough = c.Loss.Store, max(s.LostThrough, c.Loss.Through)
		}
		return &next, nil
	}
	next.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(id SubjectID) bool { return id == c.Subject })
	if c.Status.IsPending() {
		next.Pending = append(next.Pending, c.Subject)
	}
	if len(next.Pending) > MaxPending {
		return nil, ErrTooManyPending
	}
	return &next, nil
}

// The versions of the Setting. Only a ledger that has recorded a Loss uses the second.
const (
	stateVersion     = 1
	lossStateVersion = 2
)

// Encode returns the value of the Setting, which is empty for the zero State.
func (s *State) Encode() string {
	if s.Revision == 0 {
		return ""
	}
	b := binary.BigEndian.AppendUint64(append([]byte{stateVersion}, s.Store[:]...), s.Revision)
	if s.Losses > 0 {
		b[0] = lossStateVersion
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, s.Losses), s.LostThrough)
	}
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
	version := d.U8()
	d.FailIf(err != nil || (version != stateVersion && version != lossStateVersion))
	d.Copy(s.Store[:])
	s.Revision = d.BE64()
	if version == lossStateVersion {
		s.Losses, s.LostThrough = d.BE32(), d.BE32()
		d.FailIf(s.Losses == 0)
	}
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
