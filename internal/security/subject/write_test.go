package subject

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A watchedStore reports each subject key that it has stored.
type watchedStore struct {
	objstore.Store
	afterPut func(erasure.KeyID)
}

func (s watchedStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	o, err := s.Store.Put(ctx, key, body, opts)
	if id, isTombstone, ok := parseObject(key); ok && !isTombstone {
		s.afterPut(id)
	}
	return o, err
}

func TestWriteSurvivesTheErasureOfItsNewKey(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	other := newMember(t, l, objects)
	var once sync.Once
	m := newMember(t, l, watchedStore{objects, func(id erasure.KeyID) {
		once.Do(func() {
			if _, err := other.Erase(t.Context(), id.Subject); err != nil {
				t.Error(err)
			}
		})
	}})
	other.expect(m.write("alice", "1"), "1")
}

func TestNoValueDependsOnAKeyThatTheStoreDrops(t *testing.T) {
	objects := newMemStore()
	m := newMember(t, newMemLedger(), watchedStore{objects, func(id erasure.KeyID) {
		if err := objects.Delete(t.Context(), keyObject(id)); err != nil {
			t.Error(err)
		}
	}})
	if _, _, err := m.tryWrite("alice", "1"); !errors.As(err, new(*StoreError)) {
		t.Fatalf("write: %v; want a failure of the store", err)
	}
}

// A recoveringStore fails its first listing, after a delay.
type recoveringStore struct {
	objstore.Store
	hasRecovered atomic.Bool
}

func (s *recoveringStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if s.hasRecovered.Swap(true) {
		return s.Store.List(ctx, prefix, after, limit)
	}
	time.Sleep(time.Millisecond)
	return objstore.Page{}, objstore.ErrAccessDenied
}

func TestWriteDoesNotInheritAnEarlierFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := newMemStore()
		m := newMember(t, newMemLedger(), objects)
		m.write("bob", "1")
		m.store.objects = &recoveringStore{Store: objects}
		earlier := make(chan error, 1)
		go func() {
			_, _, err := m.tryWrite("alice", "2")
			earlier <- err
		}()
		synctest.Wait()

		m.expect(m.write("alice", "3"), "3")
		if err := <-earlier; !errors.Is(err, objstore.ErrAccessDenied) {
			t.Errorf("the earlier write: %v", err)
		}
	})
}
