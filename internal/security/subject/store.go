package subject

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/watchdog"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxObjectBytes limits an object of a key store. It allows 32,000 rotations.
const maxObjectBytes = 1 << 20

// A store reads and writes the objects of a key store. It holds no secret. It retries temporary
// failures, and returns others as a *StoreError.
type store struct {
	objects  objstore.Store
	retry    objstore.Retry
	now      func() time.Time
	breaker  *objstore.Breaker
	watchdog watchdog.Watchdog
	// Reads and writes are tracked apart, because a store can reject only one of them.
	reads, writes         lastFailure
	readSlots, writeSlots *quota.Slots

	checkWrite, checkDestroy func(context.Context) error
}

func (s *store) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return &StoreError{s.objects.Name(), err}
}

// do is request for a change of the store.
func (s *store) do(ctx context.Context, call func(context.Context) error) error {
	_, err := request(ctx, s, s.writeSlots, writeTimeout, func(ctx context.Context) (struct{}, error) { return struct{}{}, call(ctx) })
	return s.writes.record(s.now(), err)
}

func (s *store) get(ctx context.Context, object string) ([]byte, error) {
	content, err := request(ctx, s, s.readSlots, readTimeout, func(ctx context.Context) ([]byte, error) {
		content, _, err := objstore.ReadAll(ctx, s.objects, object, maxObjectBytes)
		return content, err
	})
	return content, s.reads.record(s.now(), err)
}

// permitWrite enforces Options.CheckWrite.
func (s *store) permitWrite(ctx context.Context) error { return s.wrapError(s.checkWrite(ctx)) }

func (s *store) head(ctx context.Context, object string) (objstore.Object, error) {
	return request(ctx, s, s.readSlots, readTimeout, func(ctx context.Context) (objstore.Object, error) { return s.objects.Head(ctx, object) })
}

// has reports whether an object exists.
func (s *store) has(ctx context.Context, object string) (bool, error) {
	_, err := s.head(ctx, object)
	if errors.Is(err, objstore.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// put durably creates an object. It fails with objstore.ErrChanged if the object exists with other
// content.
func (s *store) put(ctx context.Context, object string, content []byte) error {
	if err := s.permitWrite(ctx); err != nil {
		return err
	}
	return s.putUnchecked(ctx, object, content)
}

// putUnchecked is put without Options.CheckWrite, for probes.
func (s *store) putUnchecked(ctx context.Context, object string, content []byte) error {
	return s.do(ctx, func(ctx context.Context) error {
		_, _, err := objstore.PutSame(ctx, s.objects, object, objstore.BytesBody(content), objstore.PutOptions{})
		return err
	})
}

// sync ensures that an object created by another process is durable.
func (s *store) sync(ctx context.Context, object string) error {
	return s.do(ctx, func(ctx context.Context) error { return objstore.Sync(ctx, s.objects, object) })
}

// deleteUnchecked deletes an object without Options.CheckDestroy, for probes and for a destroyer.
func (s *store) deleteUnchecked(ctx context.Context, object string) error {
	return s.do(ctx, func(ctx context.Context) error { return s.objects.Delete(ctx, object) })
}

// list yields the names of the objects with a prefix, in order.
func (s *store) list(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		timeout := readTimeout
		if prefix == keysPrefix {
			timeout = pageTimeout
		}
		for next := ""; ; {
			after := next
			page, err := request(ctx, s, s.readSlots, timeout, func(ctx context.Context) (objstore.Page, error) {
				return s.objects.List(ctx, prefix, after, 0)
			})
			if s.reads.record(s.now(), err) != nil {
				yield("", err)
				return
			}
			for _, o := range page.Objects {
				if !yield(o.Key, nil) {
					return
				}
			}
			next = page.Next
			if next == "" {
				return
			}
		}
	}
}

// inventories yields the inventory of each subject that has objects with a prefix.
func (s *store) inventories(ctx context.Context, prefix string) iter.Seq2[*inventory, error] {
	return func(yield func(*inventory, error) bool) {
		var v *inventory
		for object, err := range s.list(ctx, prefix) {
			if err != nil {
				yield(nil, err)
				return
			}
			id, isTombstone, ok := parseObject(object)
			isOrder := !ok
			if isOrder {
				if id, ok = parseOrder(object); !ok {
					continue
				}
			}
			if v == nil || v.subject != id.Subject {
				if v != nil && !yield(v, nil) {
					return
				}
				v = &inventory{subject: id.Subject}
			}
			v.add(id, isTombstone, isOrder)
		}
		if v != nil {
			yield(v, nil)
		}
	}
}

func (s *store) inventory(ctx context.Context, id erasure.SubjectID) (*inventory, error) {
	for v, err := range s.inventories(ctx, subjectPrefix(id)) {
		return v, err
	}
	return &inventory{subject: id}, nil
}
