package objstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// MemOptions configures a Mem. Zero values select the defaults.
type MemOptions struct {
	// PartBytes is the multipart upload threshold and part size. The default is 8 MiB.
	PartBytes int64
	// Retention is how long sealed objects are locked after creation. Zero disables Object Lock.
	Retention time.Duration
	// Timeout is the request timeout, after which a delayed or stalled request fails. The default
	// is 30 s.
	Timeout time.Duration
	// Faults chooses the fault for each request. It is called serially in request order and must
	// not use the store. If nil, no faults are injected.
	Faults func(Request) Fault
	// Now is the store's clock. The default always returns the Unix epoch.
	Now func() time.Time
	// Sleep waits for d, or returns the context's error if ctx is done first. The default uses real
	// time.
	Sleep func(ctx context.Context, d time.Duration) error
}

// Mem is an in-memory object store with fault injection. It is deterministic when called from one
// goroutine.
type Mem struct {
	opts MemOptions

	mu       sync.Mutex // guards the fields below; held while Faults runs
	objects  map[string]*memObject
	uploads  map[string]*memUpload // by id
	requests int64
	counts   [opEnd]int64
	serial   int64 // last serial number used for upload IDs and ETags
}

var _ Store = (*Mem)(nil)

// memObject is a stored object. data is immutable, so readers need no lock.
type memObject struct {
	Object
	data        []byte
	lockedUntil time.Time // end of the retention period
}

type memUpload struct {
	Upload
	parts [][]byte
}

// NewMem returns an empty store.
func NewMem(opts MemOptions) *Mem {
	opts.PartBytes = cmp.Or(opts.PartBytes, 8<<20)
	opts.Timeout = cmp.Or(opts.Timeout, 30*time.Second)
	if opts.Now == nil {
		opts.Now = func() time.Time { return time.Unix(0, 0) }
	}
	if opts.Sleep == nil {
		opts.Sleep = sleep
	}
	return &Mem{opts: opts, objects: map[string]*memObject{}, uploads: map[string]*memUpload{}}
}

// Name implements Store.
func (m *Mem) Name() string { return "mem" }

// LockAvailable implements [Locking].
func (m *Mem) LockAvailable(context.Context) (bool, error) { return m.opts.Retention > 0, nil }

// Count returns the number of requests of a kind, including failed ones.
func (m *Mem) Count(op Op) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts[op]
}

// Tamper simulates corruption at rest by replacing an object's content and size, leaving its other
// attributes unchanged. change receives a copy, and the store takes ownership of its result. Tamper
// reports whether the object exists.
func (m *Mem) Tamper(key string, change func([]byte) []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.objects[key]
	if old == nil {
		return false
	}
	o := *old
	o.data = change(bytes.Clone(old.data))
	o.Size = int64(len(o.data))
	m.objects[key] = &o
	return true
}

// Get implements Store.
func (m *Mem) Get(ctx context.Context, key string, off, n int64) (*Reader, error) {
	var r *Reader
	f, err := m.serveRequest(ctx, Request{Op: OpGet, Key: key, Off: off, Len: n}, CheckKey(key), func() error {
		o := m.objects[key]
		if o == nil {
			return ErrNotFound
		}
		length, err := Span(o.Size, off, n)
		if err != nil {
			return err
		}
		r = NewReader(o.cloneInfo(), length, io.NopCloser(bytes.NewReader(o.data[off:off+length])))
		return nil
	})
	if err != nil {
		return nil, err
	}
	m.injectBodyFault(ctx, r, f)
	return r, nil
}

func (o *memObject) cloneInfo() Object {
	c := o.Object
	c.Metadata, c.SHA256 = maps.Clone(o.Metadata), bytes.Clone(o.SHA256)
	return c
}

// Head implements Store.
func (m *Mem) Head(ctx context.Context, key string) (Object, error) {
	var found Object
	_, err := m.serveRequest(ctx, Request{Op: OpHead, Key: key}, CheckKey(key), func() error {
		o := m.objects[key]
		if o == nil {
			return ErrNotFound
		}
		found = o.cloneInfo()
		return nil
	})
	return found, err
}

// List implements Store.
func (m *Mem) List(ctx context.Context, prefix, after string, limit int) (Page, error) {
	var page Page
	_, err := m.serveRequest(ctx, Request{Op: OpList, Key: prefix}, CheckPrefix(prefix), func() error {
		for _, key := range slices.Sorted(maps.Keys(m.objects)) {
			if !strings.HasPrefix(key, prefix) || key <= after {
				continue
			}
			if len(page.Objects) == PageLimit(limit) {
				page.Next = page.Objects[len(page.Objects)-1].Key
				break
			}
			o := m.objects[key].Object
			o.SHA256, o.Metadata = nil, nil
			page.Objects = append(page.Objects, o)
		}
		return nil
	})
	return page, err
}

// Delete implements Store.
func (m *Mem) Delete(ctx context.Context, key string) error {
	_, err := m.serveRequest(ctx, Request{Op: OpDelete, Key: key}, CheckKey(key), func() error {
		if o := m.objects[key]; o != nil && m.opts.Now().Before(o.lockedUntil) {
			return ErrLocked
		}
		delete(m.objects, key)
		return nil
	})
	return err
}

// Replace implements Store.
func (m *Mem) Replace(ctx context.Context, key string, body Body, ifMatch string, opts PutOptions) (Object, error) {
	if err := CheckReplace(key, body, opts); err != nil {
		return Object{}, permanentError("replace", key, err)
	}
	return m.putSingle(ctx, OpReplace, key, body, opts, m.replaceCondition(ifMatch))
}

// Put implements Store.
func (m *Mem) Put(ctx context.Context, key string, body Body, opts PutOptions) (Object, error) {
	if err := CheckPut(key, body, opts); err != nil {
		return Object{}, permanentError("put", key, err)
	}
	precondition := func(old *memObject) error {
		if old != nil {
			return ErrExists
		}
		return nil
	}
	if opts.Instead != "" {
		precondition = m.replaceCondition(opts.Instead)
	}
	if body.Size > m.opts.PartBytes {
		return m.putParts(ctx, key, body, opts, precondition)
	}
	return m.putSingle(ctx, OpPut, key, body, opts, precondition)
}

// replaceCondition returns the precondition for replacing an object. The object must not be locked.
// If ifMatch is not empty, it must equal the object's ETag.
func (m *Mem) replaceCondition(ifMatch string) func(old *memObject) error {
	return func(old *memObject) error {
		switch {
		case ifMatch != "" && (old == nil || old.ETag != ifMatch):
			return ErrChanged
		case old != nil && m.opts.Now().Before(old.lockedUntil):
			return ErrLocked
		}
		return nil
	}
}

// putSingle creates an object in one request if the precondition holds.
func (m *Mem) putSingle(ctx context.Context, op Op, key string, body Body, opts PutOptions, precondition func(*memObject) error,
) (Object, error) {
	data := make([]byte, body.Size)
	if err := body.ReadFull(data, 0); err != nil {
		return Object{}, permanentError(op.String(), key, err)
	}
	if sha256.Sum256(data) != body.SHA256 {
		return Object{}, permanentError(op.String(), key, ErrMismatch)
	}
	var made Object
	_, err := m.serveRequest(ctx, Request{Op: op, Key: key, Len: body.Size}, nil, func() error {
		if err := m.checkCreate(key, precondition); err != nil {
			return err
		}
		made = m.storeObject(key, data, body, opts)
		return nil
	})
	return made, err
}

// checkCreate checks the precondition for creating an object. Like a file-based store, it also
// rejects key if key is a directory of an existing key, or vice versa. The caller must hold mu.
func (m *Mem) checkCreate(key string, rule func(old *memObject) error) error {
	if err := rule(m.objects[key]); err != nil {
		return err
	}
	for other := range m.objects {
		if strings.HasPrefix(other, key+"/") || strings.HasPrefix(key, other+"/") {
			return fmt.Errorf("%w: keys %s and %s conflict: one is a directory of the other", ErrInvalid, key, other)
		}
	}
	return nil
}

// storeObject creates the object. The caller must hold mu.
func (m *Mem) storeObject(key string, data []byte, body Body, opts PutOptions) Object {
	m.serial++
	now := m.opts.Now()
	o := &memObject{data: data, Object: Object{
		Key: key, Size: int64(len(data)), ETag: fmt.Sprintf("%d-%s", m.serial, hex.EncodeToString(body.SHA256[:4])),
		SHA256: bytes.Clone(body.SHA256[:]), Metadata: maps.Clone(opts.Metadata), Modified: now,
	}}
	if opts.Sealed {
		o.lockedUntil = now.Add(m.opts.Retention)
	}
	m.objects[key] = o
	return o.cloneInfo()
}
