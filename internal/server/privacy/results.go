package privacy

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// Status is the status of a subject.
type Status struct {
	SubjectID erasure.SubjectID `json:"subject_id"`
	erasure.Status
	Expired bool `json:"expired,omitempty"`
	// AlsoErased indicates that the subject itself was erased before its latest expiry.
	AlsoErased bool `json:"was_erased,omitempty"`
}

// NewStatus describes the status s of a subject or a marker.
func NewStatus(id erasure.SubjectID, s erasure.Status) Status {
	hasExpired := s.IsExpiry() && !id.IsRetentionMarker()
	return Status{SubjectID: id, Status: s, Expired: hasExpired, AlsoErased: hasExpired && s.WasErased()}
}

// Pending states why the keys of an erasure are not destroyed yet, and when they will be if that is known.
type Pending struct {
	PendingReason string    `json:"pending_reason,omitempty"`
	DestroyAt     time.Time `json:"destroy_at,omitzero"`
}

// A Description is the response to a lookup.
type Description struct {
	Status
	Pending
	Tenant     string          `json:"tenant,omitempty"` // if a name without a tenant stands for this tenant's subject
	OwnHold    bool            `json:"own_hold,omitempty"`
	NameHold   bool            `json:"name_hold,omitempty"` // of the name without a tenant; a TenantHold hides it
	TenantHold bool            `json:"tenant_hold,omitempty"`
	LiveKeys   int             `json:"live_keys"`
	Namesakes  *NamesakeReport `json:"namesakes,omitempty"`

	ErasedNamesakes []erasedNamesake `json:"erased_namesakes,omitempty"`
	WriterPrefixes  *prefixReport    `json:"writer_prefixes,omitempty"`

	widerHold error // the result of CheckWiderHolds
}

// An erasedNamesake is another subject of the same name, all of whose values are erased or have expired.
type erasedNamesake struct {
	Status
	Tenant string `json:"tenant,omitempty"`
}

// An Erasure is the response to an erasure or a replay.
type Erasure struct {
	Status
	Pending
	Tenant  string           `json:"tenant,omitempty"`  // whose subject an erasure without a tenant has reached
	Reached []reachedSubject `json:"reached,omitempty"` // all of them, with all_prefixes
	Left    *NamesakeReport  `json:"left,omitempty"`
	Remains *Remains         `json:"remains,omitempty"`
	// Plaintext is nil for a replay, whose caller has already learned of it from the erasure.
	Plaintext *Plaintext `json:"plaintext,omitempty"`

	Salt erasure.Salt `json:"-"` // of the subject's name

	covered []erasure.SubjectID // all subjects that this request, or the one that it repeats, has erased
}

// newErasure returns the response for the result of an erasure, or its error.
func (s *Service) newErasure(id erasure.SubjectID, status erasure.Status, err error) (Erasure, error) {
	out := Erasure{Status: NewStatus(id, status)}
	if pending, ok := errors.AsType[*subject.PendingError](err); ok {
		out.Pending, err = s.newPending(pending), nil
	}
	return out, err
}

func (s *Service) newPending(e *subject.PendingError) Pending {
	reason := e.Error()
	if store, ok := errors.AsType[*subject.StoreError](e); ok {
		reason = s.DescribeError(store) // without the store's location
	}
	return Pending{reason, e.Until.UTC().Truncate(time.Second)}
}
