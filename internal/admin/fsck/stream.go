package fsck

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A segment in a bucket is downloaded once, in order, for both its SHA-256 and the check of its
// entries. That check reads block by block and occasionally reads the meta tail. The object is
// therefore divided into chunks: upcoming ones are prefetched and recent ones are cached.
const (
	chunkBytes  = 1 << 20
	chunksAhead = 8
	chunksKept  = 40
)

// stream is a segfile.Source over an object. It is not safe for concurrent use. close waits for its
// goroutines.
type stream struct {
	ctx      context.Context
	cancel   context.CancelFunc
	store    objstore.Store
	retry    objstore.Retry
	name     string
	path     string // name, prefixed with the store's name
	size     int64
	sum      hash.Hash
	shares   *shareHasher // receives the same bytes as sum; may be nil
	next     int64        // next chunk to hash
	chunks   map[int64]*chunk
	clock    int64 // logical clock for LRU eviction
	advance  func(int64)
	reported int64 // bytes reported to advance
}

// chunk is one range of the object. data and err are set before done is closed.
type chunk struct {
	done chan struct{}
	data []byte
	err  error
	used int64
}

func newStream(ctx context.Context, store objstore.Store, name string, size int64, advance func(int64)) *stream {
	s := &stream{store: store, name: name, path: store.Name() + "/" + name, size: size, sum: sha256.New(),
		chunks: make(map[int64]*chunk), advance: advance}
	s.ctx, s.cancel = context.WithCancel(ctx)
	return s
}

// hashShares makes h, which may be nil, hash the object. It must precede the first read.
func (s *stream) hashShares(h *shareHasher) {
	h.reset(s.size)
	s.shares = h
}

// Size implements segfile.Source.
func (s *stream) Size() int64 { return s.size }

// Name implements segfile.Source.
func (s *stream) Name() string { return s.path }

func (s *stream) chunkCount() int64 { return (s.size + chunkBytes - 1) / chunkBytes }

// requestChunk returns chunk i, starting its download if necessary.
func (s *stream) requestChunk(i int64) *chunk {
	s.clock++
	p := s.chunks[i]
	if p == nil {
		if len(s.chunks) >= chunksKept {
			s.evictOldest()
		}
		p = &chunk{done: make(chan struct{}), data: make([]byte, min(chunkBytes, s.size-i*chunkBytes))}
		s.chunks[i] = p
		go func() {
			defer close(p.done)
			p.err = s.retry.Do(s.ctx, func(ctx context.Context) error {
				return objstore.ReadAt(ctx, s.store, s.name, p.data, i*chunkBytes)
			})
		}()
	}
	p.used = s.clock
	return p
}

// evictOldest drops the least recently used chunk.
func (s *stream) evictOldest() {
	oldest := int64(-1)
	for i, p := range s.chunks {
		if oldest < 0 || p.used < s.chunks[oldest].used {
			oldest = i
		}
	}
	<-s.chunks[oldest].done // a prefetched chunk may still be in flight
	delete(s.chunks, oldest)
}

// loadChunk waits for chunk i and prefetches the following ones.
func (s *stream) loadChunk(i int64) ([]byte, error) {
	p := s.requestChunk(i)
	for k := i + 1; k <= i+chunksAhead && k < s.chunkCount() && i <= s.next; k++ {
		s.requestChunk(k)
	}
	select {
	case <-p.done:
		return p.data, p.err
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

// hashUpTo adds the chunks before i to the hash.
func (s *stream) hashUpTo(i int64) error {
	for s.next < i {
		b, err := s.loadChunk(s.next)
		if err != nil {
			return err
		}
		s.sum.Write(b)
		s.shares.add(b)
		s.next++
		s.reportProgress(int64(len(b)))
	}
	return nil
}

func (s *stream) reportProgress(n int64) {
	s.reported += n
	s.advance(n)
}

// ReadAt implements segfile.Source. A read slightly ahead of the hashed position also advances the
// hash.
func (s *stream) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("fsck: negative offset in %s", s.path)
	}
	n := 0
	for n < len(p) && off+int64(n) < s.size {
		at := off + int64(n)
		i := at / chunkBytes
		if i < s.next+chunksKept/2 {
			if err := s.hashUpTo(i + 1); err != nil {
				return n, err
			}
		}
		b, err := s.loadChunk(i)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], b[at-i*chunkBytes:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// ReadFresh implements segfile.Refresher, so that corruption in transit is not attributed to the
// object.
func (s *stream) ReadFresh(p []byte, off int64) (int, error) {
	err := s.retry.Do(s.ctx, func(ctx context.Context) error { return objstore.ReadAt(ctx, s.store, s.name, p, off) })
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// finishHash reads the rest of the object and returns its SHA-256.
func (s *stream) finishHash() (sum merkle.Hash, err error) {
	if err := s.hashUpTo(s.chunkCount()); err != nil {
		return sum, err
	}
	return merkle.Hash(s.sum.Sum(nil)), nil
}

// rehash downloads the whole object again and returns its SHA-256.
func (s *stream) rehash() (merkle.Hash, error) {
	fresh := newStream(s.ctx, s.store, s.name, s.size, func(int64) {})
	defer fresh.close()
	fresh.hashShares(s.shares)
	return fresh.finishHash()
}

// close cancels and waits for outstanding requests, and counts unread bytes as done.
func (s *stream) close() {
	s.cancel()
	for _, p := range s.chunks {
		<-p.done
	}
	s.reportProgress(s.size - s.reported)
}
