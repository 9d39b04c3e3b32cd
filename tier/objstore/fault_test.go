package objstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// faultyStore is a Mem in virtual time whose faults the test controls.
type faultyStore struct {
	*objstore.Mem
	next   func(objstore.Request) objstore.Fault
	passed time.Duration
}

func newFaultyStore() *faultyStore {
	f := &faultyStore{}
	f.Mem = objstore.NewMem(objstore.MemOptions{
		PartBytes: 1000,
		Faults: func(q objstore.Request) objstore.Fault {
			if f.next == nil {
				return objstore.Fault{}
			}
			return f.next(q)
		},
		Sleep: func(ctx context.Context, d time.Duration) error { f.passed += d; return ctx.Err() },
	})
	return f
}

func always(x objstore.Fault) func(objstore.Request) objstore.Fault {
	return func(objstore.Request) objstore.Fault { return x }
}

// TestMemFaults checks the effect of each fault kind on a read and a put.
func TestMemFaults(t *testing.T) {
	data := bytes.Repeat([]byte("x"), 500)
	for _, c := range []struct {
		fault    objstore.Fault
		readFail bool // the read fails temporarily
		made     bool // the put takes effect
		putFail  bool
		want     error // expected error on failure; nil accepts any
		passed   time.Duration
	}{
		{objstore.Fault{}, false, true, false, nil, 0},
		{objstore.Fault{Delay: time.Second}, false, true, false, nil, time.Second},
		{objstore.Fault{Delay: time.Hour}, true, false, true, context.DeadlineExceeded, 30 * time.Second},
		{objstore.Fault{Kind: objstore.Overloaded, RetryAfter: time.Minute}, true, false, true, nil, 0},
		{objstore.Fault{Kind: objstore.Stalled}, true, false, true, context.DeadlineExceeded, 30 * time.Second},
		{objstore.Fault{Kind: objstore.AnswerLost}, true, true, true, context.DeadlineExceeded, 0},
		{objstore.Fault{Kind: objstore.Slow, BytesPerSecond: 50}, false, true, false, nil, 10 * time.Second},
		{objstore.Fault{Kind: objstore.Cut, At: 77}, true, false, true, io.ErrUnexpectedEOF, 0},
	} {
		f := newFaultyStore()
		if _, err := f.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		f.next = always(c.fault)
		p := make([]byte, 500)
		err := objstore.ReadAt(t.Context(), f, "k", p, 0)
		after, again := objstore.Temporary(err)
		if (err != nil) != c.readFail || again != c.readFail || c.readFail && c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%+v: read: %v", c.fault, err)
		}
		if err == nil && !bytes.Equal(p, data) || after != c.fault.RetryAfter || f.passed != c.passed {
			t.Errorf("%+v: read right: %v, wait %v, %v passed", c.fault, bytes.Equal(p, data), after, f.passed)
		}
		_, err = f.Put(t.Context(), "new", objstore.BytesBody(data), objstore.PutOptions{})
		if _, again := objstore.Temporary(err); (err != nil) != c.putFail || again != c.putFail {
			t.Errorf("%+v: put: %v", c.fault, err)
		}
		f.next = nil
		if _, err := f.Head(t.Context(), "new"); (err == nil) != c.made {
			t.Errorf("%+v: after a put: %v", c.fault, err)
		}
	}
}

func TestMemDeniedAccessAndBitFlips(t *testing.T) {
	f := newFaultyStore()
	data := bytes.Repeat([]byte("x"), 500)
	if _, err := f.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	f.next = always(objstore.Fault{Kind: objstore.Refused})
	_, err := f.Head(t.Context(), "k")
	if _, again := objstore.Temporary(err); !errors.Is(err, objstore.ErrAccessDenied) || again {
		t.Errorf("rejected request: err = %v", err)
	}
	f.next = always(objstore.Fault{Kind: objstore.Flipped, At: 8*123 + 2})
	p := make([]byte, 500)
	if err := objstore.ReadAt(t.Context(), f, "k", p, 0); err != nil {
		t.Error(err)
	}
	want := bytes.Clone(data)
	want[123] ^= 4
	if !bytes.Equal(p, want) {
		t.Error("the wrong bit was flipped")
	}
	if _, _, err := objstore.ReadAll(t.Context(), f, "k", 1000); !errors.Is(err, objstore.ErrMismatch) {
		t.Errorf("a whole read of flipped bits: %v", err)
	}
	if _, err := f.Put(t.Context(), "new", objstore.BytesBody(data), objstore.PutOptions{}); !errors.Is(err, objstore.ErrMismatch) {
		t.Errorf("a put of flipped bits: %v", err)
	}
	f.next = nil
	f.Tamper("k", func(b []byte) []byte { return b[:100] })
	if _, _, err := objstore.ReadAll(t.Context(), f, "k", 1000); !errors.Is(err, objstore.ErrMismatch) {
		t.Errorf("a truncated object: %v", err)
	}
}

// An upload whose abort also fails is left behind, and can be listed and aborted later.
func TestMemAbandonedUpload(t *testing.T) {
	f := newFaultyStore()
	f.next = func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpAbort || q.Op == objstore.OpPart && q.Off > 0 {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if _, err := f.Put(t.Context(), "k", objstore.BytesBody(make([]byte, 2500)), objstore.PutOptions{}); err == nil {
		t.Fatal("it succeeded")
	}
	f.next = nil
	page, err := f.Uploads(t.Context(), "", objstore.Upload{}, 0)
	if err != nil || len(page.Uploads) != 1 || page.Uploads[0].Key != "k" {
		t.Fatalf("%+v, %v", page, err)
	}
	if err := f.AbortUpload(t.Context(), page.Uploads[0]); err != nil {
		t.Fatal(err)
	}
	if page, _ = f.Uploads(t.Context(), "", objstore.Upload{}, 0); len(page.Uploads) != 0 {
		t.Errorf("left: %+v", page)
	}
	if n := f.Count(objstore.OpPart); n != 2 {
		t.Errorf("%d parts were sent", n)
	}
}

// A seed determines the sequence of faults, and their frequencies match the mix.
func TestFaultMixIsDeterministic(t *testing.T) {
	mix := objstore.FaultMix{Overloaded: .1, Stalled: .1, AnswerLost: .1, Slow: .1, Cut: .1, Flipped: .1, Refused: .1,
		MaxDelay: time.Second}
	a, b, other := mix.Draw(7), mix.Draw(7), mix.Draw(8)
	counts, differ := map[objstore.FaultKind]int{}, false
	for n := range int64(2000) {
		q := objstore.Request{N: n, Op: objstore.OpGet, Key: "k", Len: 100}
		x, y := a(q), b(q)
		if x != y {
			t.Fatalf("request %d: %+v and %+v", n, x, y)
		}
		if x.Kind == objstore.Cut && x.At >= q.Len {
			t.Fatalf("%+v cuts nothing", x)
		}
		differ = differ || x != other(q)
		counts[x.Kind]++
	}
	if !differ {
		t.Error("a different seed gave the same faults")
	}
	for kind := objstore.NoFault; kind <= objstore.Refused; kind++ {
		want := 200
		if kind == objstore.NoFault {
			want = 600
		}
		if n := counts[kind]; n < want*7/10 || n > want*13/10 {
			t.Errorf("kind %d came %d times of 2,000, expected about %d", kind, n, want)
		}
	}
}

// deficientStore violates one Store guarantee.
type deficientStore struct {
	*objstore.Mem
	overwrites, laxMatch, longer, hides, raced bool
}

func (l *deficientStore) Put(ctx context.Context, key string, b objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	if l.overwrites {
		return l.Mem.Replace(ctx, key, b, "", o)
	}
	x, err := l.Mem.Put(ctx, key, b, o)
	if l.raced && bytes.Contains([]byte(key), []byte("race")) {
		return x, nil // every concurrent put succeeds
	}
	return x, err
}

func (l *deficientStore) Replace(ctx context.Context, key string, b objstore.Body, m string, o objstore.PutOptions) (objstore.Object, error) {
	if l.laxMatch {
		m = ""
	}
	return l.Mem.Replace(ctx, key, b, m, o)
}

func (l *deficientStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if l.longer && n != objstore.Rest {
		off = 0
	}
	return l.Mem.Get(ctx, key, off, n)
}

func (l *deficientStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if l.hides {
		return objstore.Page{}, nil
	}
	return l.Mem.List(ctx, prefix, after, limit)
}

func TestPreflightDetectsMissingCapabilities(t *testing.T) {
	for _, c := range []struct {
		store  deficientStore
		want   string
		usable bool
	}{
		{deficientStore{}, "lacks Object Lock", false},
		{deficientStore{overwrites: true}, "lacks conditional puts, Object Lock", false},
		{deficientStore{raced: true}, "lacks conditional puts, Object Lock", false},
		{deficientStore{laxMatch: true}, "lacks conditional overwrites, Object Lock", false},
		{deficientStore{longer: true}, "lacks exact range reads, Object Lock", false},
		{deficientStore{hides: true}, "lacks consistent listings, Object Lock", false},
	} {
		c.store.Mem = objstore.NewMem(objstore.MemOptions{})
		r, err := objstore.Preflight(t.Context(), &c.store, "n", true, noSleep)
		if err != nil || r.String() != "mem "+c.want || r.Usable() != c.usable {
			t.Errorf("%+v: %s, usable %v, %v", c.store, r, r.Usable(), err)
		}
		if page, err := c.store.Mem.List(t.Context(), "", "", 0); err != nil || len(page.Objects) > 0 {
			t.Errorf("it left %v", page.Objects)
		}
	}
	locked := objstore.NewMem(objstore.MemOptions{Retention: time.Hour})
	if r, err := objstore.Preflight(t.Context(), locked, "n", true, noSleep); err != nil || !r.Usable() || len(r.Lacks()) > 0 {
		t.Errorf("%s, %v", r, err)
	}
	for _, kind := range []objstore.FaultKind{objstore.Refused, objstore.Overloaded, objstore.Stalled} {
		f := newFaultyStore()
		f.next = always(objstore.Fault{Kind: kind})
		if r, err := objstore.Preflight(t.Context(), f, "n", false, noSleep); err == nil {
			t.Errorf("fault %d: %s", kind, r)
		}
	}
	_, err := objstore.Preflight(t.Context(), newFaultyStore(), "../n", false, noSleep)
	if !errors.Is(err, objstore.ErrInvalid) {
		t.Error(fmt.Errorf("token with a parent directory: %w", err))
	}
}

// rateLimitedStore allows one write per second to each key. If none is set, it does not support
// conditional puts.
type rateLimitedStore struct {
	*objstore.Mem
	none bool

	mu   sync.Mutex
	now  time.Duration            // mu guards now and last
	last map[string]time.Duration // time of the last write, by key
}

func (s *rateLimitedStore) write(key string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.none {
		return &objstore.Error{Op: "put", Key: key, Err: objstore.ErrUnsupported}
	}
	if last, ok := s.last[key]; ok && s.now-last < time.Second {
		return &objstore.Error{Op: "put", Key: key, Temporary: true, Err: errors.New("429")}
	}
	s.last[key] = s.now
	return nil
}

func (s *rateLimitedStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := s.write(key); err != nil {
		return objstore.Object{}, err
	}
	return s.Mem.Put(ctx, key, body, opts)
}

func (s *rateLimitedStore) Replace(ctx context.Context, key string, body objstore.Body, match string, opts objstore.PutOptions) (objstore.Object, error) {
	if err := s.write(key); err != nil {
		return objstore.Object{}, err
	}
	return s.Mem.Replace(ctx, key, body, match, opts)
}

func (s *rateLimitedStore) sleep(_ context.Context, d time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now += d
	return nil
}

// TestPreflightRateLimitedStore checks that a store limited to one write per second per key passes,
// and that missing conditional puts are named in the error.
func TestPreflightRateLimitedStore(t *testing.T) {
	s := &rateLimitedStore{Mem: objstore.NewMem(objstore.MemOptions{}), last: map[string]time.Duration{}}
	if r, err := objstore.Preflight(t.Context(), s, "n", false, s.sleep); err != nil || r.String() != "mem has all that is needed" {
		t.Errorf("%s, %v", r, err)
	}
	s.none = true
	if _, err := objstore.Preflight(t.Context(), s, "m", false, s.sleep); err == nil || !strings.Contains(objstore.Describe(err), "conditional puts") {
		t.Error(err)
	}
}
