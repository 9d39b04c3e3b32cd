package subject

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// maxExamples limits the missing keys that a member remembers.
const maxExamples = 16

// A Depth states how closely FindMissing examines the store.
type Depth int

const (
	Listing Depth = iota // one request per 1,000 objects; does not notice corrupt keys
	Reading              // one request per key
)

// Missing describes the keys that values need, and of which the store has no usable copy. Keys that
// are erased or recorded as lost are not needed.
type Missing struct {
	Keys     int
	Examples []erasure.KeyID // at least one, unless Keys is 0
}

func (m *Missing) add(id erasure.KeyID) {
	m.Keys++
	if len(m.Examples) < maxExamples {
		m.Examples = append(m.Examples, id)
	}
}

// Problem returns a message for an operator, or "" if no key is missing.
func (m Missing) Problem() string {
	if len(m.Examples) == 0 {
		return ""
	}
	return fmt.Sprintf("values cannot be read, because subject keys are missing from the key store or corrupt (%d known, "+
		"such as one of subject %s); run scribe subject restore with a newer backup; %s", m.Keys, m.Examples[0].Subject, lossRemedy)
}

// missingKeys holds what reads and FindMissing have found.
type missingKeys struct {
	mu    sync.Mutex
	found Missing
}

func (m *missingKeys) add(id erasure.KeyID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f := &m.found; len(f.Examples) < maxExamples && !slices.Contains(f.Examples, id) {
		f.Examples = append(f.Examples, id)
		f.Keys = max(f.Keys+1, len(f.Examples))
	}
}

// remove forgets an example, and reports whether it was the last one although more keys were missing.
func (m *missingKeys) remove(id erasure.KeyID) (isIncomplete bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := &m.found
	if i := slices.Index(f.Examples, id); i >= 0 {
		f.Examples, f.Keys = slices.Delete(f.Examples, i, i+1), f.Keys-1
	}
	if len(f.Examples) > 0 {
		return false
	}
	isIncomplete, f.Keys = f.Keys > 0, 0
	return isIncomplete
}

// replace stores the result of a search. It keeps earlier examples if the search found none, because
// a listing does not notice corrupt keys.
func (m *missingKeys) replace(found Missing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if found.Keys == 0 {
		found = Missing{len(m.found.Examples), m.found.Examples}
	}
	m.found = found
}

// KnownMissing returns the missing keys that reads and FindMissing have found. It sends no request.
func (k *Keys) KnownMissing() Missing {
	k.missing.mu.Lock()
	defer k.missing.mu.Unlock()
	return Missing{k.missing.found.Keys, slices.Clone(k.missing.found.Examples)}
}

// RecheckMissing removes from KnownMissing the keys that were restored, erased or recorded as lost.
// It sends one request if nothing has changed. It reports whether the caller must run FindMissing,
// because the state of the keys that were not examples is unknown.
func (k *Keys) RecheckMissing(ctx context.Context) (mustSearch bool, _ error) {
	for _, id := range k.KnownMissing().Examples {
		isNeeded, err := k.isNeeded(id)
		if isNeeded {
			_, err = k.readKey(ctx, id)
		}
		if _, isMissing := err.(*MissingKeyError); isMissing {
			return false, nil
		} else if err != nil {
			return false, err
		}
		mustSearch = k.missing.remove(id)
	}
	return mustSearch, nil
}

// FindMissing compares the keys of all values with the store, and updates KnownMissing. It uses
// bounded memory, and reads only the entries that no earlier call on this data directory has read.
func (k *Keys) FindMissing(ctx context.Context, depth Depth) (Missing, error) {
	if _, err := k.currentKeyring(ctx); errors.Is(err, ErrUnknown) {
		return Missing{}, nil
	} else if err != nil {
		return Missing{}, err
	}
	var found Missing
	if err := k.forEachMissing(ctx, depth, func(batch []*MissingKeyError) error {
		for _, m := range batch {
			found.add(m.Key)
			k.Forget(m.Key.Subject) // no further value may depend on the key
		}
		return nil
	}); err != nil {
		return Missing{}, err
	}
	k.missing.replace(found)
	_, err := k.RecheckMissing(ctx)
	return k.KnownMissing(), err
}

// checkNoKeyMissing returns a *MissingKeyError if values need a key of a subject of which the store has
// no usable key.
func (k *Keys) checkNoKeyMissing(ctx context.Context, id erasure.SubjectID) error {
	used, err := k.index.keysOf(id)
	if err != nil {
		return err
	}
	status, err := k.status(id)
	if err != nil {
		return err
	}
	missing, err := k.confirmMissing(ctx, slices.DeleteFunc(used, status.IsErased), Listing)
	if err != nil || len(missing) == 0 {
		return err
	}
	return missing[0]
}

// isNeeded applies erasure.State.IsNeeded to the ledger's current state.
func (k *Keys) isNeeded(id erasure.KeyID) (bool, error) {
	status, err := k.status(id.Subject)
	if err != nil {
		return false, err
	}
	return k.ledger.Erasure().IsNeeded(id, status, k.ledger.HasLossMarker)
}

// withIndex calls use with the IDs of the keys of all values, in order.
func (k *Keys) withIndex(ctx context.Context, use func(iter.Seq2[erasure.KeyID, error]) error) error {
	if err := k.index.inUse.acquire(ctx); err != nil {
		return err
	}
	defer k.index.inUse.release()
	if err := k.index.update(ctx); err != nil {
		return fmt.Errorf("list the keys that the ledger needs: %w", err)
	}
	return use(k.index.keys())
}

// forEachMissing calls visit with batches of 1 to erasure.MaxLostKeys missing keys. Each key in the
// index was durable before the store is examined, so a concurrent write causes no false result.
func (k *Keys) forEachMissing(ctx context.Context, depth Depth, visit func([]*MissingKeyError) error) error {
	return k.withIndex(ctx, func(used iter.Seq2[erasure.KeyID, error]) error {
		if depth == Listing {
			used = k.store.withoutListed(ctx, used)
		}
		var suspects []erasure.KeyID
		flush := func() error {
			missing, err := k.confirmMissing(ctx, suspects, depth)
			suspects = suspects[:0]
			if err != nil || len(missing) == 0 {
				return err
			}
			return visit(missing)
		}
		for id, err := range used {
			var isNeeded bool
			if err == nil {
				isNeeded, err = k.isNeeded(id)
			}
			if isNeeded {
				if suspects = append(suspects, id); len(suspects) == erasure.MaxLostKeys {
					err = flush()
				}
			}
			if err != nil {
				return err
			}
		}
		return flush()
	})
}

// withoutListed yields those of the sorted IDs that the store does not list.
func (s *store) withoutListed(ctx context.Context, ids iter.Seq2[erasure.KeyID, error]) iter.Seq2[erasure.KeyID, error] {
	return func(yield func(erasure.KeyID, error) bool) {
		next, stop := iter.Pull2(s.list(ctx, keysPrefix))
		defer stop()
		listed, hasMore := "", true
		for id, err := range ids {
			object := keyObject(id)
			for err == nil && hasMore && listed < object {
				listed, err, hasMore = next()
			}
			if ((err != nil || listed != object) && !yield(id, err)) || err != nil {
				return
			}
		}
	}
}

// confirmMissing returns the suspects that the store lacks, and that are still needed afterwards.
func (k *Keys) confirmMissing(ctx context.Context, suspects []erasure.KeyID, depth Depth) (confirmed []*MissingKeyError, _ error) {
	missing := make([]*MissingKeyError, len(suspects))
	group, reading := stepwise.NewGroup(ctx, maxRequests)
	for i, id := range suspects {
		if depth == Listing {
			missing[i] = &MissingKeyError{Key: id}
			continue
		}
		group.Go(func() error {
			_, err := k.readKey(reading, id)
			if missing[i], _ = err.(*MissingKeyError); missing[i] != nil {
				return nil
			}
			return err
		})
	}
	err := group.Wait()
	if missing = slices.DeleteFunc(missing, func(m *MissingKeyError) bool { return m == nil }); err != nil || len(missing) == 0 {
		return nil, err
	}
	if _, err := k.reloadKeyring(ctx, k.ring.Load()); err != nil { // the folder may no longer be mounted
		return nil, err
	}
	if err := k.ledger.Barrier(ctx); err != nil { // another member may have erased a key
		return nil, err
	}
	for _, m := range missing {
		if isNeeded, err := k.isNeeded(m.Key); err != nil {
			return nil, err
		} else if isNeeded {
			confirmed = append(confirmed, m)
		}
	}
	return confirmed, nil
}
