package subject

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxObjectBytes limits an object of a key store. It allows 32,000 rotations.
const maxObjectBytes = 1 << 20

// A store reads and writes the objects of a key store. It holds no secret. It retries temporary
// failures, and returns others as a *StoreError.
type store struct {
	objects objstore.Store
	retry   objstore.Retry

	checkWrite, checkDestroy func(context.Context) error
}

func (s *store) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return &StoreError{s.objects.Name(), err}
}

func (s *store) do(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := enforceDeadline(ctx)
	defer cancel()
	err := s.retry.Do(ctx, call)
	if errors.Is(err, objstore.ErrNoBucket) {
		err = fmt.Errorf("%w; check erasure.dir or erasure.s3.bucket", err)
	}
	return s.wrapError(err)
}

// enforceDeadline returns a context that is done at the deadline of ctx. The context of a request may
// have a deadline but no Done channel, to spare a timer.
func enforceDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(ctx, deadline)
	}
	return ctx, func() {}
}

func (s *store) get(ctx context.Context, object string) (content []byte, err error) {
	err = s.do(ctx, func(ctx context.Context) (err error) {
		content, _, err = objstore.ReadAll(ctx, s.objects, object, maxObjectBytes)
		return err
	})
	return content, err
}

// permitWrite enforces Options.CheckWrite.
func (s *store) permitWrite(ctx context.Context) error { return s.wrapError(s.checkWrite(ctx)) }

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
		for after := ""; ; {
			var page objstore.Page
			if err := s.do(ctx, func(ctx context.Context) (err error) {
				page, err = s.objects.List(ctx, prefix, after, 0)
				return err
			}); err != nil {
				yield("", err)
				return
			}
			for _, o := range page.Objects {
				if !yield(o.Key, nil) {
					return
				}
			}
			if after = page.Next; after == "" {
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
			if !ok {
				continue
			}
			if v == nil || v.subject != id.Subject {
				if v != nil && !yield(v, nil) {
					return
				}
				v = &inventory{subject: id.Subject}
			}
			v.add(id, isTombstone)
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

// readKey returns a key, a *MissingKeyError, or the errors of keyring.unwrapKey.
func (s *store) readKey(ctx context.Context, r *keyring, id erasure.KeyID) (*Key, error) {
	content, err := s.get(ctx, keyObject(id))
	if err == nil {
		return r.unwrapKey(id, content)
	}
	if !errors.Is(err, objstore.ErrNotFound) {
		return nil, err
	}
	v, err := s.inventory(ctx, id.Subject)
	if err != nil {
		return nil, err
	}
	return nil, &MissingKeyError{Key: id, IsDestroyed: id.Generation <= v.destroyed}
}
