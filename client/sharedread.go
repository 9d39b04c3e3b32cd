package client

import (
	"context"
	"slices"
	"sync"
	"time"
)

const maxSharedKeys = 256 // keys of one shared request

// A readSharer combines the first reads of concurrent transactions. The reads that arrive while a
// request is in flight share the next request. That request starts after all of them have arrived,
// so it is linearizable for each.
type readSharer struct {
	mu     sync.Mutex
	newest *sharedRead // nil before the first read
}

// A sharedRead is one request for the keys of several reads.
type sharedRead struct {
	keys   []string // guarded by readSharer.mu until isSent
	isSent bool     // guarded by readSharer.mu

	done  chan struct{}
	state *Values // valid once done is closed; nil after an error
}

// read returns the newest state, with the values of a prefix of keys. The prefix may be empty or
// complete.
func (s *readSharer) read(ctx context.Context, d *dispatcher, keys []string) (*Values, error) {
	r, offset, previous, isSender := s.join(keys)
	if isSender {
		if err := s.send(ctx, d, r, previous); err != nil && len(r.keys) == len(keys) {
			return nil, err
		}
	}
	select {
	case <-r.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if r.state == nil { // The error may concern another transaction's keys or context.
		return d.fetchValues(ctx, keys, GetOptions{})
	}
	own, n := *r.state, len(r.state.Values)
	own.Values = slices.Clip(own.Values[min(offset, n):min(offset+len(keys), n)])
	return &own, nil
}

// join adds keys to a request that is not sent yet, and returns their offset in it. If it creates
// the request, the caller must send it.
func (s *readSharer) join(keys []string) (r *sharedRead, offset int, previous *sharedRead, isSender bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r = s.newest; r == nil || r.isSent || len(r.keys)+len(keys) > maxSharedKeys {
		previous, isSender, r = r, true, &sharedRead{done: make(chan struct{})}
		s.newest = r
	}
	offset, r.keys = len(r.keys), append(r.keys, keys...)
	return r, offset, previous, isSender
}

// send waits for the previous request, which may be nil, and then sends r.
func (s *readSharer) send(ctx context.Context, d *dispatcher, r, previous *sharedRead) (err error) {
	defer close(r.done)
	if previous != nil {
		select {
		case <-previous.done:
		case <-time.After(maxShareWait):
		}
	}
	s.mu.Lock()
	r.isSent = true
	s.mu.Unlock()
	r.state, err = d.fetchValues(ctx, r.keys, GetOptions{})
	return err
}
