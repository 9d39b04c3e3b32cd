package subject

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// probeBytes is the size of a probe's secret, wrapped by one master key.
const probeBytes = 12 + len(secret{}) + 16

// probeCleanupTimeout limits the deletion of a probe, which may delay the exit of the process.
const probeCleanupTimeout = 5 * time.Second

// A Probe is a temporary object with which a member shows that it reaches the key store and has a
// master key. It holds one random secret for each master key of its creator.
type Probe struct {
	Name    string
	secrets []secret
}

var errRetains = errors.New("it retains deleted objects, so no key could be destroyed; use a bucket without versioning and Object Lock")

var errOverwrites = errors.New("it lacks conditional puts (If-None-Match), so one member could overwrite another's keyring")

// WithProbe stores a probe, calls use, and deletes the probe. It fails if the store has Object Lock,
// overwrites objects, or does not allow the deletion of every version. Its errors do not name the
// store.
func (k *Keys) WithProbe(ctx context.Context, use func(*Probe) error) (err error) {
	defer func() {
		if failure, ok := err.(*StoreError); ok {
			err = failure.Err
		}
	}()
	masters, err := k.awaitMaster(ctx)
	if err != nil {
		return err
	}
	if locking, ok := k.store.objects.(objstore.Locking); ok {
		// Querying the object lock needs its own permission, so an error is ignored. In that case,
		// a default retention still makes the deletion of the probe fail.
		switch isLocked, err := request(ctx, &k.store, k.store.readSlots, readTimeout, locking.LockAvailable); {
		case isLocked:
			return errRetains
		case errors.Is(err, errHung):
			return err
		}
	}
	p := &Probe{Name: rand.Text()}
	object := probesPrefix + p.Name
	var content []byte
	for _, master := range masters.keys {
		s := newSecret()
		p.secrets, content = append(p.secrets, s), master.wrapper().Seal(content, nil, s[:], []byte(object))
	}
	if err := k.store.putUnchecked(ctx, object, content); err != nil {
		return err
	}
	overwrites, err := request(ctx, &k.store, k.store.writeSlots, writeTimeout, func(ctx context.Context) (bool, error) {
		return objstore.ProbeOverwrite(ctx, k.store.objects, object, content)
	})
	if overwrites {
		err = errOverwrites
	} else if err == nil {
		err = use(p)
	}
	cleanup, cancel := stepwise.WithTimeout(context.WithoutCancel(ctx), probeCleanupTimeout)
	defer cancel()
	if failure := k.store.deleteUnchecked(cleanup, object); err == nil {
		return failure
	}
	return err
}

// checkUnversioned returns errRetains if the store keeps versions of an existing object.
func (s *store) checkUnversioned(ctx context.Context, object string) error {
	versioning, ok := s.objects.(objstore.Versioning)
	if !ok {
		return nil
	}
	return s.do(ctx, func(ctx context.Context) error {
		isVersioned, err := versioning.IsVersioned(ctx, object)
		if isVersioned {
			return errRetains
		}
		return err
	})
}

// ReadProbe reads another member's probe, and returns the first of its secrets that a local master
// key can decrypt.
func (k *Keys) ReadProbe(ctx context.Context, name string) ([]byte, error) {
	masters, err := k.awaitMaster(ctx)
	if err != nil {
		return nil, err
	}
	object := probesPrefix + name
	content, err := k.store.get(ctx, object)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, &MismatchError{"it uses another key store, " + k.store.objects.Name()}
	} else if err != nil {
		return nil, err
	}
	for wrapped := range slices.Chunk(content, probeBytes) {
		for _, master := range masters.keys {
			if s, err := master.wrapper().Open(nil, nil, wrapped, []byte(object)); err == nil {
				return s, nil
			}
		}
	}
	if !masters.IsComplete() {
		return nil, k.store.wrapError(ErrNoMaster)
	}
	return nil, &MismatchError{"it has another master key"}
}

// MasterOf identifies the master key with which another member obtained result from ReadProbe. It
// returns that key's position in the local master key file, or -1.
func (p *Probe) MasterOf(result []byte) int {
	return slices.IndexFunc(p.secrets, func(s secret) bool { return bytes.Equal(s[:], result) })
}

// CheckOpens returns nil if the master keys open the store now, and it has the given ID. It returns a
// *MismatchError if that is known to be false, and another error if the store does not respond. The zero
// ID is that of a ledger without subjects, which can adopt any store, including an empty one.
func (k *Keys) CheckOpens(ctx context.Context, id erasure.StoreID) error {
	r, err := k.readKeyring(ctx)
	switch name := k.store.objects.Name(); {
	case id == erasure.StoreID{} && (err == nil || errors.Is(err, errNoKeyring)):
		return nil
	case errors.Is(err, errWrongMaster):
		return &MismatchError{"its master key does not open the key store " + name}
	case isKeyringLost(err), errors.Is(err, objstore.ErrNoBucket):
		return &MismatchError{"its key store " + name + " has no usable keyring"}
	case err == nil && r.store != id:
		return &MismatchError{"it uses another key store, " + name}
	}
	return err
}
