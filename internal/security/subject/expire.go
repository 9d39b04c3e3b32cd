package subject

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	// maxPendingForExpiry stops expiry long before it fills the places that people's erasures need.
	maxPendingForExpiry = 1000
	// pauseChanges is the pause after a batch of expiries, in multiples of the time for one change.
	pauseChanges = 4
)

// A BlockedError indicates that values cannot expire now, and that a prompt retry would not help.
type BlockedError struct{ Reason string }

func (e *BlockedError) Error() string { return e.Reason }

// CheckOwnership returns a *BlockedError unless this cluster owns the key store.
func (k *Keys) CheckOwnership(ctx context.Context) error {
	err := k.owner.Check(ctx)
	if err != nil && k.owner.IsRejection(err) {
		return &BlockedError{Reason: "only the key store's owner expires values, and this cluster is not the owner; run scribe doctor"}
	}
	return k.store.wrapError(err)
}

// CheckDestruction returns a *BlockedError if expired keys would not be destroyed promptly. It sends no
// request, and must follow CheckOwnership.
func (k *Keys) CheckDestruction() error {
	until, err := k.owner.KeptUntil(time.Time{})
	if err != nil {
		return k.store.wrapError(err)
	}
	if !until.IsZero() {
		return &BlockedError{Reason: "the key store keeps its keys after a takeover, so expiry continues at " + until.UTC().Format(time.RFC3339)}
	}
	if pending := len(k.ledger.Erasure().Pending); pending >= maxPendingForExpiry {
		return &BlockedError{Reason: fmt.Sprintf("%d erasures are waiting for their keys to be destroyed; run scribe doctor", pending)}
	}
	return nil
}

// A Fate states what a tenant's retention does with the values of one key.
type Fate int

const (
	Unreadable Fate = iota // The key is already erased, or is recorded as lost.
	Expires
	Held    // A legal hold keeps the key.
	Foreign // The subject is not the tenant's.
	Unknown // The store lacks the key, and with it the name that shows the subject's tenant.
)

// A Candidate is a key that encrypts values under a tenant's prefixes.
type Candidate struct {
	Key  erasure.KeyID
	Fate Fate
	name string // of the subject
}

// ExamineKeys returns a Candidate for each key. It changes nothing. The caller must have passed a barrier.
func (k *Keys) ExamineKeys(ctx context.Context, tenant string, ids []erasure.KeyID) ([]*Candidate, error) {
	reader := k.NewReader(true)
	reader.Prefetch(ctx, ids)
	candidates := make([]*Candidate, len(ids))
	for i, id := range ids {
		c := &Candidate{Key: id}
		key, err := reader.Key(ctx, id)
		missing, isMissing := errors.AsType[*MissingKeyError](err)
		switch {
		case errors.Is(err, ErrErased), isMissing && missing.IsLost:
			c.Fate = Unreadable
		case isMissing:
			c.Fate = Unknown
		case err != nil:
			return nil, err
		default:
			c.name = key.Name
			c.Fate, err = k.decideFate(ctx, tenant, key)
			if err != nil {
				return nil, err
			}
		}
		candidates[i] = c
	}
	return candidates, nil
}

func (k *Keys) decideFate(ctx context.Context, tenant string, key *Key) (Fate, error) {
	id, err := k.ComputeID(ctx, Qualify(tenant, key.Name))
	if err != nil || id != key.ID.Subject {
		return Foreign, err
	}
	status, err := k.status(id)
	if err != nil || status.Hold {
		return Held, err
	}
	err = k.CheckWiderHolds(ctx, id, tenant, key.Name)
	if errors.Is(err, ErrHold) {
		return Held, nil
	}
	return Expires, err
}

// An Expiry is a batch of one tenant's subjects whose older keys are due.
type Expiry struct {
	Tenant     string
	Through    erasure.Period
	Candidates []*Candidate // with the fate Expires
	// IsDue reports whether the period is still due. It is called before each change.
	IsDue func() (bool, error)
}

// Expire erases the keys of a batch of subjects through a period, and returns the number of subjects
// once their keys are destroyed. A candidate that was held in the meantime gets the fate Held. After
// an error, Resume completes the expiries that have taken effect.
//
// Every change of a status makes concurrent erasures and some writes start again. A steady stream of
// changes would starve those on other members, so the changes come in two bursts with pauses after them.
func (k *Keys) Expire(ctx context.Context, e Expiry) (int, error) {
	if len(e.Candidates) == 0 {
		return 0, nil
	}
	if err := k.CheckDestruction(); err != nil {
		return 0, err
	}
	began := time.Now()
	ordered := make(map[erasure.SubjectID]erasure.Status)
	for _, c := range e.Candidates {
		status, err := k.orderExpiry(ctx, e, c)
		switch {
		case errors.Is(err, ErrHold):
			c.Fate = Held
		case err != nil:
			return 0, err
		case status.IsErased(c.Key):
			ordered[c.Key.Subject] = status
		}
	}
	timePerChange := time.Since(began) / time.Duration(len(e.Candidates))

	if err := k.completeAll(ctx, ordered); err != nil {
		return 0, err
	}
	select {
	case <-time.After(pauseChanges * timePerChange):
	case <-ctx.Done():
	}
	return len(ordered), nil
}

func (k *Keys) orderExpiry(ctx context.Context, e Expiry, c *Candidate) (erasure.Status, error) {
	return k.update(ctx, c.Key.Subject, func(s erasure.Status) (erasure.Status, error) {
		if isDue, err := e.IsDue(); !isDue {
			return s, err
		}
		if err := k.CheckWiderHolds(ctx, c.Key.Subject, e.Tenant, c.name); err != nil {
			return s, err
		}
		return s.ExpiredThrough(e.Through), nil
	})
}
