package subject

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// LossOptions configures RecordLoss.
type LossOptions struct {
	IsDryRun bool // change nothing
	// MayReplaceStore allows giving up a store that has no keyring that the master keys open.
	MayReplaceStore bool
}

// A LossResult describes what RecordLoss has given up.
type LossResult struct {
	Keys         int
	IsWholeStore bool
}

// RecordLoss records in the ledger that the keys which the store lacks are lost, so that nothing
// waits for them any longer. It deletes corrupt keys. If the keyring is lost, or the master key, it
// gives up all keys and starts a new keyring next to the remaining objects. A store that cannot be
// reached, or that belongs to another ledger, is never considered lost. It is idempotent.
func (k *Keys) RecordLoss(ctx context.Context, o LossOptions) (result LossResult, err error) {
	if err := k.ledger.Barrier(ctx); err != nil || k.ledger.Erasure().Revision == 0 {
		return result, err
	}
	state := k.ledger.Erasure()
	r, err := k.readKeyring(ctx)
	switch {
	case err == nil && r.store == state.Store:
		return k.recordLostKeys(ctx, o)
	case err == nil && !isSuccessor(r.store, state.Store):
		return result, k.store.wrapError(errOtherStore)
	case err == nil && !o.MayReplaceStore:
		return result, k.store.wrapError(errReplaced)
	case err == nil || (o.MayReplaceStore && isKeyringLost(err)):
		return k.replaceStore(ctx, state, r, o)
	}
	return result, err
}

// isKeyringLost reports whether err shows that the store responds, but has no usable keyring.
func isKeyringLost(err error) bool {
	return errors.Is(err, errNoKeyring) || errors.Is(err, errWrongMaster) || isCorrupt(err)
}

func (k *Keys) recordLostKeys(ctx context.Context, o LossOptions) (result LossResult, _ error) {
	if err := k.checkLoss(ctx, false); err != nil {
		return result, err
	}
	if err := k.checkStore(ctx); err != nil { // this member alone may have an incomplete copy
		return result, k.store.wrapError(err)
	}
	err := k.forEachMissing(ctx, Reading, func(batch []*MissingKeyError) error {
		result.Keys += len(batch)
		if o.IsDryRun {
			return nil
		}
		loss, d := new(erasure.Loss), k.store.newDestroyer(ctx)
		for _, m := range batch {
			// A corrupt key would fail the subject's writes, and every backup of the store.
			loss.Keys = append(loss.Keys, m.Key)
			if m.Corruption != nil {
				if err := d.delete(ctx, keyObject(m.Key)); err != nil {
					return err
				}
			}
		}
		return k.proposeLoss(ctx, k.ledger.Erasure().Store, loss)
	})
	if err != nil {
		return result, err
	}
	_, err = k.RecheckMissing(ctx)
	return result, err
}

// proposeLoss records a loss in a key store, unless the ledger has replaced that store.
func (k *Keys) proposeLoss(ctx context.Context, store erasure.StoreID, loss *erasure.Loss) error {
	for state := k.ledger.Erasure(); state.Store == store; state = k.ledger.Erasure() {
		if err := k.ledger.ChangeErasure(ctx, erasure.Change{Revision: state.Revision, Loss: loss}); !errors.Is(err, erasure.ErrStale) {
			return err
		}
	}
	return nil
}

// replaceStore gives up all keys. successor is the keyring of an interrupted replacement, or nil.
func (k *Keys) replaceStore(ctx context.Context, state *erasure.State, successor *keyring, o LossOptions) (LossResult, error) {
	result := LossResult{IsWholeStore: true}
	if err := k.checkLoss(ctx, true); err != nil {
		return result, err
	}
	through := state.LostThrough + 1
	if err := k.withIndex(ctx, func(used iter.Seq2[erasure.KeyID, error]) error {
		for id, err := range used {
			var isNeeded bool
			if err != nil {
				return err
			}
			isNeeded, err = k.isNeeded(id)
			if err != nil {
				return err
			}
			through = max(through, id.Generation)
			if isNeeded {
				result.Keys++
			}
		}
		return nil
	}); err != nil || o.IsDryRun {
		return result, err
	}
	err := k.store.permitWrite(ctx)
	if isKeyringLost(err) { // without a keyring, nothing shows whose store it is
		return result, k.store.wrapError(errors.New("this cluster does not own it, and cannot open it; " +
			"if no other cluster uses it, run scribe store take --discard-former first"))
	}
	if err != nil {
		return result, err
	}
	if successor == nil {
		successor, err = k.putSuccessor(ctx, state.Store, through)
		if err != nil {
			return result, err
		}
	}
	err = k.proposeLoss(ctx, state.Store, &erasure.Loss{Store: successor.store, Through: lostThrough(successor.store)})
	if err != nil {
		return result, err
	}
	_, err = k.RecheckMissing(ctx)
	return result, err
}

// putSuccessor stores the keyring that replaces a lost store, whose values have no generation after
// through.
func (k *Keys) putSuccessor(ctx context.Context, lost erasure.StoreID, through uint32) (*keyring, error) {
	r, hasObjects := newKeyring(), false
	for object, err := range k.store.list(ctx, keyringPrefix) {
		if err != nil {
			return nil, err
		}
		version, _ := strconv.ParseUint(strings.TrimPrefix(object, keyringPrefix), 16, 15)
		for hasObjects = true; isKeyringObject(object) && len(r.wrapping) <= int(version); {
			r.wrapping = append(r.wrapping, newSecret())
		}
	}
	for v, err := range k.store.inventories(ctx, keysPrefix) {
		if err != nil {
			return nil, err
		}
		hasObjects = true
		if len(v.keys) > 0 {
			through = max(through, v.keys[len(v.keys)-1].Generation)
		}
	}
	if hasObjects { // the new keyring hides them from any other cluster that uses the store
		if err := k.store.newDestroyer(ctx).permit(); err != nil {
			return nil, err
		}
	}
	r.store = newSuccessorID(lost, through)
	return r, k.putKeyring(ctx, r, k.master())
}

// lineageBytes is the size of the part of a store's ID that identifies the store that it replaces.
// The last generation of that store follows. A ledger that lacks the replacement, after a crash, a
// failover or a restore, can therefore record it again.
const lineageBytes = 6

func newSuccessorID(lost erasure.StoreID, through uint32) (id erasure.StoreID) {
	sum := sha256.Sum256(lost[:])
	rand.Read(id[:])
	copy(id[:], binary.BigEndian.AppendUint32(sum[:lineageBytes], through))
	return id
}

func isSuccessor(id, lost erasure.StoreID) bool {
	sum := sha256.Sum256(lost[:])
	return [lineageBytes]byte(id[:]) == [lineageBytes]byte(sum[:])
}

func lostThrough(successor erasure.StoreID) uint32 {
	return binary.BigEndian.Uint32(successor[lineageBytes:])
}
