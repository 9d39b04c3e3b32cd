package subject

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Statuses looks up the statuses of subjects, which can be in evicted segments.
type Statuses interface {
	// SubjectStatus returns the newest Status of a subject that this node has applied.
	SubjectStatus(id erasure.SubjectID) (erasure.Status, error)
}

// Ledger is the replicated state on which Keys depends.
type Ledger interface {
	Statuses
	// Erasure returns the current state. The entries of all its changes must already be readable.
	Erasure() *erasure.State
	// HasLossMarker reports whether this node has applied the entry of a marker. See erasure.Loss.
	HasLossMarker(marker erasure.SubjectID) (bool, error)
	// Barrier returns once this node has applied everything that was committed before the call. An
	// archive always returns an error.
	Barrier(ctx context.Context) error
	// ChangeErasure proposes c, and returns once this node has applied or rejected it. It can return
	// the errors of erasure.State.Apply.
	ChangeErasure(ctx context.Context, c erasure.Change) error
}

// A Store is a key store and the means to open it.
type Store struct {
	Objects objstore.Store
	// Master returns the current master keys. It returns nil until KeyService has delivered some.
	Master func() *MasterKeys
	// KeyService may be nil if Master always has keys.
	KeyService KeyService
	// IsPrivate indicates that Objects is in a node's data directory, where no other member finds it.
	IsPrivate bool
}

// Options configures Keys.
type Options struct {
	Ledger Ledger
	Store
	// IsArchive indicates that Ledger may be arbitrarily old, so that no Reader may use the cache.
	IsArchive bool
	// CheckStore returns an error unless new keys would be safe in the store: other members must be
	// able to reach the store, and it must not retain deleted objects. It is called for each write
	// and each erasure, so it should remember its result. It may be nil.
	CheckStore func(ctx context.Context) error
	// CheckRotation returns an error if a member lacks the first master key. It may be nil.
	CheckRotation func(ctx context.Context) error
	// CheckWrite returns an error unless this cluster may add objects to the store or adopt it. It is
	// called for each new object, except probes. It may be nil.
	CheckWrite func(ctx context.Context) error
	// CheckDestroy returns an error unless this cluster may delete objects from the store, write
	// tombstones or rotate the master key. It is called once for each rotation or restored batch that
	// needs it. It may be nil.
	CheckDestroy func(ctx context.Context) error
	// Owner decides when erasures destroy keys. If it is nil, CheckDestroy does.
	Owner Owner
	// CheckLoss returns an error unless a loss may be recorded now. It may be nil.
	CheckLoss func(ctx context.Context, isWholeStore bool) error
	// Access returns the table that has the ledger's tenants. It may be nil.
	Access func() *access.Table
	// IsWithheld reports whether no value may be decrypted now; see ErrWithheld. It may be nil.
	IsWithheld func() bool
	// BeforeRestore must succeed before Restore adds a key or a keyring that the store lacks. It may be nil.
	BeforeRestore func(context.Context) error
	// Index is required by FindMissing and RecordLoss.
	Index IndexOptions
	// Retry is the policy for requests to the store. MaxDelay defaults to 5 s.
	Retry objstore.Retry
	// Now is the clock for caches and recent failures. The default is time.Now.
	Now func() time.Time
}

// Keys manages the keys of one ledger's subjects.
type Keys struct {
	*keysState
	statuses Statuses
}

// WithStatuses returns Keys that share everything with k, but look up statuses in s, which must read
// the same ledger. A request uses it so that the lookups wait for its share, and end with it.
func (k *Keys) WithStatuses(s Statuses) *Keys { return &Keys{k.keysState, s} }

// A keysState is the state that Keys share with the results of WithStatuses.
type keysState struct {
	ledger    Ledger
	store     store
	owner     Owner
	master    func() *MasterKeys
	service   KeyService // may be nil
	isArchive bool

	checkStore, checkRotation func(context.Context) error
	checkLoss                 func(context.Context, bool) error

	access        func() *access.Table
	isWithheld    func() bool
	beforeRestore func(context.Context) error

	index   keyIndex
	missing missingKeys

	ring     atomic.Pointer[loadedKeyring] // nil until the first use
	loading  semaphore                     // held while ring is loaded
	isLost   atomic.Bool                   // the store responded to the last load, but without that keyring
	cache    *cache
	choosing singleflight.Group // of the keys for writes, by subject
	// cutOffUntil is set when a read barrier fails. Until that time, in Unix nanoseconds, readers
	// do not wait for another barrier.
	cutOffUntil atomic.Int64
	refreshAt   time.Time // owned by the caller of Refresh

	postponed sync.Map    // the keptKeys.deadline of pending erasures, by erasure.SubjectID
	hasSwept  atomic.Bool // the store is known to have this cluster's object under sweptPrefix
}

// A loadedKeyring is read again after cacheTTL, so that every member notices a rotation. On a member,
// CheckMaster does that, and requests keep using the keyring unless the store has lost it.
type loadedKeyring struct {
	*keyring
	master  *MasterKeys // that opened it
	expires time.Time
}

// New returns Keys, which the caller must close. It sends no request.
func New(o Options) *Keys {
	for _, check := range []*func(context.Context) error{&o.CheckStore, &o.CheckRotation, &o.CheckWrite, &o.CheckDestroy} {
		if *check == nil {
			*check = func(context.Context) error { return nil }
		}
	}
	if o.CheckLoss == nil {
		o.CheckLoss = func(context.Context, bool) error { return nil }
	}
	if o.Access == nil {
		o.Access = func() *access.Table { return nil }
	}
	if o.IsWithheld == nil {
		o.IsWithheld = func() bool { return false }
	}
	if o.BeforeRestore == nil {
		o.BeforeRestore = func(context.Context) error { return nil }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Retry.MaxDelay = cmp.Or(o.Retry.MaxDelay, maxRetryDelay)
	k := &keysState{ledger: o.Ledger, owner: o.Owner, master: o.Master, service: o.KeyService, isArchive: o.IsArchive, cache: newCache(),
		store: store{objects: o.Objects, retry: o.Retry, now: o.Now, breaker: objstore.NewBreaker(),
			readSlots: quota.NewSlots(readSlots), writeSlots: quota.NewSlots(writeSlots), checkWrite: o.CheckWrite, checkDestroy: o.CheckDestroy},
		checkStore: o.CheckStore, checkRotation: o.CheckRotation, checkLoss: o.CheckLoss, access: o.Access,
		isWithheld: o.IsWithheld, beforeRestore: o.BeforeRestore, loading: make(semaphore, 1), index: keyIndex{o.Index, o.Now, make(semaphore, 1)}}
	if k.owner == nil {
		k.owner = soleOwner{&k.store}
	}
	return &Keys{k, o.Ledger}
}

// A semaphore is a lock for which a caller waits only as long as its context allows.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	ctx, cancel := enforceDeadline(ctx)
	defer cancel()
	if !stepwise.Send(ctx, s, struct{}{}) {
		return cmp.Or(context.Cause(ctx), context.Canceled)
	}
	return nil
}

func (s semaphore) release() { <-s }

var (
	errNoKeyring = errors.New("it is empty, but this ledger has subjects; check the erasure settings and, after a restore, that the master key " +
		"is the backup's, or run scribe subject restore; " + lossRemedy)
	errOtherStore = errors.New("it is not the one that this ledger uses; check the erasure settings")
	errReplaced   = errors.New("it was started again after a loss that this ledger does not record; if the old store is gone, run scribe subject record-loss")
)

// keyring returns the keyring of the ledger's key store.
func (k *Keys) keyring(ctx context.Context) (*keyring, error) {
	old := k.ring.Load()
	if old == nil || old.store != k.ledger.Erasure().Store || ((k.isArchive || k.isLost.Load()) && k.store.now().After(old.expires)) {
		return k.reloadKeyring(ctx, old)
	}
	return old.keyring, nil
}

// reloadKeyring replaces old with the store's newest keyring, unless another call already has.
func (k *Keys) reloadKeyring(ctx context.Context, old *loadedKeyring) (*keyring, error) {
	master, err := k.awaitMaster(ctx)
	if err != nil {
		return nil, err
	}
	if err := k.loading.acquire(ctx); err != nil {
		return nil, k.store.wrapError(err)
	}
	defer k.loading.release()
	if current := k.ring.Load(); current != old && current.store == k.ledger.Erasure().Store {
		return current.keyring, nil
	}
	r, err := k.readKeyring(ctx)
	if err != nil {
		if isKeyringLost(err) || errors.Is(err, objstore.ErrNoBucket) {
			k.isLost.Store(true)
		}
		return nil, err
	}
	want := k.ledger.Erasure().Store
	k.isLost.Store(r.store != want)
	if isSuccessor(r.store, want) {
		return nil, k.store.wrapError(errReplaced)
	} else if r.store != want {
		return nil, k.store.wrapError(errOtherStore)
	}
	k.ring.Store(&loadedKeyring{r, master, k.store.now().Add(cacheTTL)})
	return r, nil
}

// readKeyring returns the newest keyring in the store. Without a master key it does not read the
// store, so that no caller takes the store for empty or lost, and starts a new keyring.
func (k *Keys) readKeyring(ctx context.Context) (*keyring, error) {
	master, err := k.awaitMaster(ctx)
	if err != nil {
		return nil, err
	}
	object, content, err := k.store.newestKeyring(ctx)
	if err != nil {
		return nil, err
	}
	r, err := unwrapKeyring(master, object, content)
	return r, k.store.wrapError(err)
}

// putKeyring stores a new keyring, wrapped with the first master key.
func (k *Keys) putKeyring(ctx context.Context, r *keyring, master *MasterKeys) error {
	if !master.CanWrap() {
		return k.store.wrapError(errNoFirstMaster)
	}
	return k.store.put(ctx, r.object(), r.wrap(master))
}

// newestKeyring returns the name and the content of the newest keyring's object.
func (s *store) newestKeyring(ctx context.Context) (newest string, content []byte, err error) {
	for object, err := range s.list(ctx, keyringPrefix) {
		if err != nil {
			return "", nil, err
		}
		if isKeyringObject(object) {
			newest = object
		}
	}
	if newest == "" {
		return "", nil, s.wrapError(errNoKeyring)
	}
	if err := s.sync(ctx, newest); err != nil {
		return "", nil, err
	}
	content, err = s.get(ctx, newest)
	return newest, content, err
}

func isKeyringObject(object string) bool {
	version, ok := strings.CutPrefix(object, keyringPrefix)
	return ok && len(version) == 8 && strings.Trim(version, "0123456789abcdef") == ""
}

// adoptStore records the key store in a ledger that has none, and initializes the store if it is
// empty. A store that has a keyring is adopted as it is, because the ledger may have been restored to
// a time before its first subject.
func (k *Keys) adoptStore(ctx context.Context) error {
	if k.ledger.Erasure().Revision > 0 {
		return nil
	}
	if err := k.ledger.Barrier(ctx); err != nil || k.ledger.Erasure().Revision > 0 {
		return err
	}
	if err := k.store.permitWrite(ctx); err != nil {
		return err
	}
	if err := k.checkStore(ctx); err != nil {
		return k.store.wrapError(err)
	}
	r, err := k.readKeyring(ctx)
	if errors.Is(err, errNoKeyring) {
		r = newKeyring()
		if err = k.putKeyring(ctx, r, k.master()); errors.Is(err, objstore.ErrChanged) {
			r, err = k.readKeyring(ctx) // another request came first
		}
	}
	if err != nil {
		return err
	}
	if err := k.ledger.ChangeErasure(ctx, erasure.Change{Store: r.store}); !errors.Is(err, erasure.ErrStale) {
		return err
	}
	return nil
}

// Identify returns the ID of the named subject and the salt that proves it. It returns ErrUnknown if
// the ledger has never had a subject. After the loss of a key store, every ID counts as known, so it
// also returns ErrUnknown for a name that the new store does not know.
func (k *Keys) Identify(ctx context.Context, name string) (id erasure.SubjectID, salt erasure.Salt, err error) {
	r, err := k.currentKeyring(ctx)
	if err != nil {
		return id, salt, err
	}
	id, salt = r.identify(name)
	if k.ledger.Erasure().LostThrough > 0 {
		var status erasure.Status
		if status, err = k.status(id); err == nil {
			_, err = k.findInventory(ctx, id, status, true)
		}
	}
	return id, salt, err
}

// currentKeyring is like keyring, but first passes a barrier. It returns ErrUnknown if the ledger has
// no key store.
func (k *Keys) currentKeyring(ctx context.Context) (*keyring, error) {
	if err := k.ledger.Barrier(ctx); err != nil {
		return nil, err
	}
	if k.ledger.Erasure().Revision == 0 {
		return nil, ErrUnknown
	}
	return k.keyring(ctx)
}

// readKey reads a key from the store. It returns a *MissingKeyError if the key is absent or corrupt.
func (k *Keys) readKey(ctx context.Context, id erasure.KeyID) (*Key, error) {
	state := k.ledger.Erasure()
	if state.IsOfLostStore(id) {
		return nil, &MissingKeyError{Key: id, IsLost: true}
	}
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, err
	}
	var key *Key
	content, err := k.store.get(ctx, keyObject(id))
	if err == nil {
		key, err = r.unwrapKey(id, content)
	}
	if errors.Is(err, errOldKeyring) {
		if r, err = k.reloadKeyring(ctx, k.ring.Load()); err != nil {
			return nil, err
		}
		key, err = r.unwrapKey(id, content)
	}
	switch {
	case err == nil:
		key.losses = state.Losses
		return key, nil
	case errors.Is(err, objstore.ErrNotFound):
		return nil, &MissingKeyError{Key: id}
	case errors.Is(err, errOldKeyring):
		return nil, &MissingKeyError{Key: id, Corruption: k.store.wrapError(err)}
	case errors.Is(err, ErrCorrupt), isCorrupt(err):
		return nil, &MissingKeyError{Key: id, Corruption: err}
	}
	return nil, err
}

// IsStoreEmpty reports whether the store has no keyring, and therefore no usable key.
func (k *Keys) IsStoreEmpty(ctx context.Context) (bool, error) {
	_, _, err := k.store.newestKeyring(ctx)
	if errors.Is(err, errNoKeyring) {
		return true, nil
	}
	return false, err
}
