package subject

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A Copy is the copy of a key store in a backup. It has the layout of a key store, and is maintained
// without a master key. A key leaves it only because of a tombstone, never because the key store lacks
// the key. It keeps the names of its objects in memory, and is not safe for concurrent use.
type Copy struct {
	store      store
	keyrings   []string
	keys       map[erasure.KeyID]struct{}
	tombstones map[erasure.SubjectID]uint32 // the newest generation
	orders     map[erasure.SubjectID]uint32 // those beyond the tombstones; only a key store has any

	// Add collects these, and Commit applies them.
	keyring  Object
	erasures map[erasure.SubjectID]uint32
}

// OpenCopy lists the copy in objects, which may be empty.
func OpenCopy(ctx context.Context, objects objstore.Store) (*Copy, error) {
	c, err := listKeyrings(ctx, objects)
	if err != nil {
		return nil, err
	}

	for v, err := range c.store.inventories(ctx, keysPrefix) {
		if err != nil {
			return nil, err
		}
		for _, id := range v.keys {
			c.keys[id] = struct{}{}
		}
		if v.destroyed > 0 {
			c.tombstones[v.subject] = v.destroyed
		}
		if v.ordered() > v.destroyed {
			c.orders[v.subject] = v.ordered()
		}
	}
	return c, nil
}

// Store returns the store that holds c.
func (c *Copy) Store() objstore.Store { return c.store.objects }

// HasKeyring reports whether c has a keyring, without which its keys are useless.
func (c *Copy) HasKeyring() bool { return len(c.keyrings) > 0 }

// Len returns the number of keys.
func (c *Copy) Len() int { return len(c.keys) }

// Has reports whether c has a key.
func (c *Copy) Has(id erasure.KeyID) bool {
	_, ok := c.keys[id]
	return ok
}

// Lacks reports whether o is a key that c does not have, and returns its subject.
func (c *Copy) Lacks(o Object) (erasure.SubjectID, bool) {
	id, isTombstone, ok := parseObject(o.Name)
	return id.Subject, ok && !isTombstone && !c.Has(id)
}

// IsErased reports whether c has a tombstone that covers a key.
func (c *Copy) IsErased(id erasure.KeyID) bool { return id.Generation <= c.tombstones[id.Subject] }

// Erasures returns the newest erased generation of each subject, even if a key store still keeps its keys.
func (c *Copy) Erasures() map[erasure.SubjectID]uint32 {
	all := maps.Clone(c.tombstones)
	maps.Copy(all, c.orders)
	return all
}

// AssumeErased makes c forget the keys up to the given generations, and act as if it had their
// tombstones. It does not change the store. It returns the number of those keys.
func (c *Copy) AssumeErased(generations map[erasure.SubjectID]uint32) int {
	for id, generation := range generations {
		if generation > c.tombstones[id] {
			c.tombstones[id] = generation
		}
	}
	before := c.Len()
	maps.DeleteFunc(c.keys, func(id erasure.KeyID, _ struct{}) bool { return c.IsErased(id) })
	return before - c.Len()
}

// CheckDeletion returns an error unless the store can permanently delete an object.
func (c *Copy) CheckDeletion(ctx context.Context) error {
	if locking, ok := c.store.objects.(objstore.Locking); ok {
		if isLocked, _ := locking.LockAvailable(ctx); isLocked { // see Keys.WithProbe
			return c.store.wrapError(errRetains)
		}
	}
	const probe = probesPrefix + "backup" // a store that cannot delete keeps only one
	if err := c.store.put(ctx, probe, nil); err != nil {
		return err
	}
	err := c.store.checkUnversioned(ctx, probe)
	if errors.Is(err, objstore.ErrNotFound) { // a concurrent backup has deleted it
		err = nil
	}
	return errors.Join(err, c.store.deleteUnchecked(ctx, probe))
}

// ErrErasedInCopy indicates that a ledger still uses a key that its backup records as erased.
var ErrErasedInCopy = errors.New("the ledger has a key that the backup records as erased")

// Add concurrently stores the keys among the objects of Keys.Backup, and returns their number. It
// stores a keyring only if c has none of that name. Tombstones take effect in Commit.
func (c *Copy) Add(ctx context.Context, objects []Object) (added int, _ error) {
	var puts []Object
	var ids []erasure.KeyID
	for _, o := range objects {
		switch id, isTombstone, ok := parseObject(o.Name); {
		case isKeyringObject(o.Name):
			c.keyring = o
			if !slices.Contains(c.keyrings, o.Name) {
				puts = append(puts, o)
			}
		case !ok:
			return 0, fmt.Errorf("%w: it has an object named %.100q", ErrInvalidBackup, o.Name)
		case isTombstone:
			c.erasures[id.Subject] = max(c.erasures[id.Subject], id.Generation)
		case c.IsErased(id):
			return 0, fmt.Errorf("%w (subject %s)", ErrErasedInCopy, id.Subject)
		case !c.Has(id):
			puts, ids = append(puts, o), append(ids, id)
		}
	}
	if err := forEach(ctx, slices.Values(puts), c.put); err != nil {
		return 0, err
	}
	if c.keyring.Name != "" && !slices.Contains(c.keyrings, c.keyring.Name) {
		c.keyrings = append(c.keyrings, c.keyring.Name)
	}
	for _, id := range ids {
		c.keys[id] = struct{}{}
	}
	return len(ids), nil
}

// put stores an object. It keeps an existing one unless that is corrupt.
func (c *Copy) put(ctx context.Context, o Object) error {
	err := c.store.do(ctx, func(ctx context.Context) error {
		_, err := c.store.objects.Put(ctx, o.Name, objstore.BytesBody(o.Content), objstore.PutOptions{})
		return err
	})
	if !errors.Is(err, objstore.ErrExists) {
		return err
	}
	if _, err = c.store.getWhole(ctx, o.Name); isCorrupt(err) {
		return c.replace(ctx, o)
	}
	return err
}

func (c *Copy) replace(ctx context.Context, o Object) error {
	if err := c.store.deleteUnchecked(ctx, o.Name); err != nil {
		return err
	}
	return c.store.put(ctx, o.Name, o.Content)
}

// CheckKeyring returns an error unless c holds the keyring that Add received. It overwrites a different
// or corrupt one of the same name. It returns ErrInvalidBackup if Add has received none.
func (c *Copy) CheckKeyring(ctx context.Context) error {
	if c.keyring.Name == "" {
		return fmt.Errorf("%w: it has no keyring", ErrInvalidBackup)
	}
	content, err := c.store.getWhole(ctx, c.keyring.Name)
	switch {
	case err == nil && bytes.Equal(content, c.keyring.Content):
		return nil
	case err != nil && !isCorrupt(err):
		return err
	}
	return c.replace(ctx, c.keyring)
}

// Erasable returns the number of keys that Commit would remove.
func (c *Copy) Erasable() int { return len(c.erasedIn(c)) }

// erasedIn returns the names of the keys in other that c's stored or received tombstones cover.
func (c *Copy) erasedIn(other *Copy) (names []string) {
	for id := range other.keys {
		if c.IsErased(id) || id.Generation <= c.erasures[id.Subject] {
			names = append(names, keyObject(id))
		}
	}
	return names
}

// Commit stores the tombstones that Add received and deletes the keys that they cover. It also deletes
// the keyrings other than the one that Add received, since a retired master key opens them.
func (c *Copy) Commit(ctx context.Context) error {
	for id := range c.keys { // left by an interrupted or a concurrent backup
		if c.IsErased(id) {
			c.erasures[id.Subject] = max(c.erasures[id.Subject], c.tombstones[id.Subject])
		}
	}
	d := c.store.newDestroyer(ctx)
	if err := forEach(ctx, maps.Keys(c.erasures), func(ctx context.Context, id erasure.SubjectID) error {
		// The tombstone is written first too, so that no key is ever missing without one.
		if err := d.putTombstone(ctx, id, c.erasures[id]); err != nil {
			return err
		}
		return d.destroy(ctx, id, c.erasures[id])
	}); err != nil {
		return err
	}
	for id, generation := range c.erasures {
		c.tombstones[id] = max(c.tombstones[id], generation)
	}
	clear(c.erasures)
	maps.DeleteFunc(c.keys, func(id erasure.KeyID, _ struct{}) bool { return c.IsErased(id) })
	if c.keyring.Name == "" {
		return nil
	}
	others := slices.DeleteFunc(c.keyrings, func(name string) bool { return name == c.keyring.Name })
	c.keyrings = []string{c.keyring.Name}
	return forEach(ctx, slices.Values(others), d.delete)
}

// DropTombstones deletes all tombstones, which a ledger with another history may have written.
func (c *Copy) DropTombstones(ctx context.Context) error {
	var names []string
	for name, err := range c.store.list(ctx, keysPrefix) {
		if err != nil {
			return err
		}
		if _, isTombstone, ok := parseObject(name); ok && isTombstone {
			names = append(names, name)
		}
	}
	clear(c.tombstones)
	return forEach(ctx, slices.Values(names), c.store.deleteUnchecked)
}

// Objects yields the newest keyring, the keys that are not erased, and the tombstones. c must have a
// keyring. An object that is missing or corrupt is yielded with an error for which IsLost holds, and
// then no longer counts as a part of c. If a later backup has erased a key or replaced the keyring since c
// was listed, Objects yields the tombstone or the new keyring instead.
func (c *Copy) Objects(ctx context.Context) iter.Seq2[Object, error] {
	return c.SelectObjects(ctx, func(erasure.KeyID) bool { return true })
}

// SelectObjects is like Objects, but reads only the selected keys.
func (c *Copy) SelectObjects(ctx context.Context, isSelected func(erasure.KeyID) bool) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		names := func(yield func(string, error) bool) {
			more := yield(slices.Max(c.keyrings), nil)
			for id := range c.keys {
				more = more && (c.IsErased(id) || !isSelected(id) || yield(keyObject(id), nil))
			}
		}
		for o, err := range c.store.readAll(ctx, names) {
			if errors.Is(err, objstore.ErrNotFound) {
				o, err = c.findReplacement(ctx, o, err)
			}
			id, isTombstone, ok := parseObject(o.Name)
			if ok && IsLost(err) {
				delete(c.keys, id)
			}
			if isTombstone {
				continue // The tombstones follow the keys.
			}
			if !yield(o, err) {
				return
			}
		}
		for id, generation := range c.tombstones {
			if !yield(Tombstone(id, generation), nil) {
				return
			}
		}
	}
}

// findReplacement returns the newer keyring or the tombstone for whose sake a later backup has deleted o.
// Commit writes those before it deletes, so without one o is lost, and the error is missing.
func (c *Copy) findReplacement(ctx context.Context, o Object, missing error) (Object, error) {
	if o.IsKeyring() {
		name, content, err := c.store.newestKeyring(ctx)
		if err != nil && !errors.Is(err, errNoKeyring) {
			return o, err
		}
		if name <= o.Name {
			return o, missing
		}
		return Object{Name: name, Content: content}, nil
	}

	id, _, _ := parseObject(o.Name) // The name is that of a listed key.
	now, err := c.store.inventory(ctx, id.Subject)
	if err != nil {
		return o, err
	}
	if now.destroyed < id.Generation {
		return o, missing
	}
	c.tombstones[id.Subject] = now.destroyed
	delete(c.keys, id)
	return Tombstone(id.Subject, now.destroyed), nil
}

// IsLost reports whether err means that an object is missing or corrupt.
func IsLost(err error) bool { return errors.Is(err, objstore.ErrNotFound) || isCorrupt(err) }

// IsKeyring reports whether o is a keyring.
func (o Object) IsKeyring() bool { return isKeyringObject(o.Name) }

// IsTombstone reports whether o records an erasure.
func (o Object) IsTombstone() bool {
	_, isTombstone, ok := parseObject(o.Name)
	return ok && isTombstone
}

// RemoveErasedFrom deletes from an earlier copy every version of the keys that c has erased. It returns
// the number of keys that remain there.
func (c *Copy) RemoveErasedFrom(ctx context.Context, earlier *Copy) (left int, _ error) {
	names := c.erasedIn(earlier)
	return earlier.Len() - len(names), forEach(ctx, slices.Values(names), earlier.store.deleteUnchecked)
}

// RemoveFrom deletes from an earlier copy every version of the keys that c has or has erased. It does
// nothing if the two turn out to be the same store. It returns the number of keys that remain there.
func (c *Copy) RemoveFrom(ctx context.Context, earlier *Copy) (left int, _ error) {
	probe := probesPrefix + rand.Text()
	if err := c.store.put(ctx, probe, nil); err != nil {
		return 0, err
	}
	_, missing := earlier.store.get(ctx, probe)
	if err := c.store.deleteUnchecked(ctx, probe); err != nil || !errors.Is(missing, objstore.ErrNotFound) {
		return 0, errors.Join(err, missing)
	}
	var names []string
	for id := range earlier.keys {
		if c.Has(id) || c.IsErased(id) {
			names = append(names, keyObject(id))
		}
	}
	left = len(earlier.keys) - len(names)
	if left == 0 {
		names = append(names, earlier.keyrings...)
	}
	return left, forEach(ctx, slices.Values(names), earlier.store.deleteUnchecked)
}

// forEach calls do concurrently for each item, and returns the first error.
func forEach[T any](ctx context.Context, items iter.Seq[T], do func(context.Context, T) error) error {
	group, within := stepwise.NewGroup(ctx, maxRequests)
	for item := range items {
		if within.Err() != nil {
			break
		}
		group.Go(func() error { return do(within, item) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// HasKeyring reports whether a key store or a copy has a keyring, without listing its keys.
func HasKeyring(ctx context.Context, objects objstore.Store) (bool, error) {
	c, err := listKeyrings(ctx, objects)
	if err != nil {
		return false, err
	}
	return c.HasKeyring(), nil
}

// listKeyrings returns a Copy that knows only its keyrings.
func listKeyrings(ctx context.Context, objects objstore.Store) (*Copy, error) {
	allow := func(context.Context) error { return nil }
	c := &Copy{store: store{objects: objects, now: time.Now, breaker: objstore.NewBreaker(),
		readSlots: quota.NewSlots(readSlots), writeSlots: quota.NewSlots(writeSlots), checkWrite: allow, checkDestroy: allow}, keys: make(map[erasure.KeyID]struct{}),
		tombstones: make(map[erasure.SubjectID]uint32), orders: make(map[erasure.SubjectID]uint32), erasures: make(map[erasure.SubjectID]uint32)}
	for name, err := range c.store.list(ctx, keyringPrefix) {
		if err != nil {
			return nil, err
		}
		if isKeyringObject(name) {
			c.keyrings = append(c.keyrings, name)
		}
	}
	return c, nil
}
