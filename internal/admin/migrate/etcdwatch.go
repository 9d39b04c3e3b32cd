package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
)

type etcdEvent struct {
	Type string       `json:"type"`
	KV   etcdKeyValue `json:"kv"`
}

// An etcdWatch is the position of a watch of all keys.
type etcdWatch struct {
	*etcd
	emit      func(*etcdEvent) error
	seen      int64 // the revision of the last event
	isPartial bool  // the next message may continue that revision
}

// watch yields the events of all keys from revision first, at least through revision last.
//
// It requests fragments only if a message exceeds gRPC's limit, because the time that etcd needs to
// build a fragment is quadratic in the number of its events.
func (e *etcd) watch(ctx context.Context, first, last int64) iter.Seq2[*etcdEvent, error] {
	return sequence(func(emit func(*etcdEvent) error) error {
		if first > last {
			return nil
		}
		w := &etcdWatch{etcd: e, emit: emit, seen: first - 1}
		err := w.readThrough(ctx, last, false)
		if hasText(err, "message larger than max") || hasText(err, "grpc: message too large") {
			err = w.readThrough(ctx, last, true)
		}
		return err
	})
}

// readThrough opens a stream after w.seen, and reads it until revision last is complete.
func (w *etcdWatch) readThrough(ctx context.Context, last int64, fragment bool) error {
	if err := w.authenticate(ctx); err != nil {
		return err
	}
	s, err := w.open(ctx, "/v3/watch", map[string]any{"create_request": map[string]any{
		"key": []byte{0}, "range_end": []byte{0}, "start_revision": fmt.Sprint(w.seen + 1), "fragment": fragment}})
	if err != nil {
		return err
	}
	defer s.close()
	for err == nil && (w.seen < last || w.isPartial) {
		err = s.receiveObject(func(name string) error {
			switch name {
			case "result":
				return w.receiveResult(s)
			case "error":
				var status struct{ Message string }
				if err := s.receive(&status); err != nil {
					return err
				}
				return errors.New(status.Message)
			}
			return errNotGateway
		})
	}
	return err
}

// receiveResult emits the events of a message, and returns an error if the message ends the watch.
func (w *etcdWatch) receiveResult(s *stream) error {
	var (
		header                            etcdHeader
		isCanceled, isFragment, hasEvents bool
		reason, compacted                 string
	)
	fields := map[string]any{"header": &header, "canceled": &isCanceled, "cancel_reason": &reason,
		"compact_revision": &compacted, "fragment": &isFragment}
	err := s.receiveObject(func(name string) error {
		if name != "events" {
			return s.receive(cmp.Or[any](fields[name], new(json.RawMessage)))
		}
		return s.receiveElements('[', func() error {
			var event etcdEvent
			if err := s.receive(&event); err != nil {
				return err
			}
			w.seen, hasEvents = event.KV.ModRevision, true
			return w.emit(&event)
		})
	})
	switch {
	case err != nil:
		return err
	case compacted != "" && compacted != "0":
		return errCompacted
	case isCanceled:
		return fmt.Errorf("the watch was canceled: %s", reason)
	case hasEvents:
		w.isPartial = isFragment
	}
	return w.checkHeader(header)
}
