package storage

import (
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A badStore is an S3 proxy that makes some segment objects unreadable: half of them are denied,
// and half have a corrupt byte. All other requests pass through.
type badStore struct {
	url   string
	every int // one in this many objects is bad

	mu      sync.Mutex
	cleared bool
	seen    map[string]int // the order in which objects were first requested
	hits    int            // requests for bad objects
}

type badKind int

const (
	intactObject badKind = iota
	deniedObject
	corruptObject
)

func newBadStore(t testing.TB, upstream string, one int) *badStore {
	t.Helper()
	target, err := url.Parse(upstream)
	if err != nil {
		t.Fatal(err)
	}
	s := &badStore{every: one, seen: make(map[string]int)}
	proxy := &httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host // the host is part of the signature
	}, ModifyResponse: func(r *http.Response) error {
		if r.Request.Method == http.MethodGet && r.StatusCode/100 == 2 && s.classify(r.Request.URL.Path) == corruptObject {
			r.Body = &wrongByte{ReadCloser: r.Body}
		}
		return nil
	}, ErrorLog: log.New(io.Discard, "", 0)} // clients abandon requests
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.Method == http.MethodGet || r.Method == http.MethodHead) && s.classify(r.URL.Path) == deniedObject {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	s.url = front.URL
	return s
}

// classify records a request for the object at path and returns its fault.
func (s *badStore) classify(path string) badKind {
	_, name, segment := strings.Cut(path, "/segments/")
	s.mu.Lock()
	defer s.mu.Unlock()
	if !segment || s.cleared {
		return intactObject
	}
	n, known := s.seen[name]
	if !known {
		n = len(s.seen)
		s.seen[name] = n
	}
	kind := s.kind(n)
	if kind != intactObject {
		s.hits++
	}
	return kind
}

func (s *badStore) kind(n int) badKind {
	switch {
	case n%s.every != 1:
		return intactObject
	case n/s.every%2 == 0:
		return corruptObject
	}
	return deniedObject
}

func (s *badStore) clearFaults() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleared = true
}

func (s *badStore) badRequests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hits
}

// isBad reports whether a segment has a bad object.
func (s *badStore) isBad(segment string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, n := range s.seen {
		if strings.HasPrefix(name, segment) && s.kind(n) != intactObject {
			return true
		}
	}
	return false
}

// wrongByte corrupts the first byte of a body.
type wrongByte struct {
	io.ReadCloser
	begun bool
}

func (w *wrongByte) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	if n > 0 && !w.begun {
		w.begun = true
		p[0] ^= 1
	}
	return n, err
}

// TestPartialCorruption gives each member a bad sector and makes some objects denied or corrupt.
// Writes, uploads, evictions, scrubbing and all other reads must continue, /health must list only
// bad copies, and everything must be repaired automatically once the faults end.
func TestPartialCorruption(t *testing.T) {
	t.Parallel() // mostly idle
	store := s3test.Start(t)
	front := newBadStore(t, store.Endpoint, *e2e.BadObjects)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(e2e.S3Env(store), "SCRIBE_TIER_S3_ENDPOINT="+front.url, "SCRIBE_TIER_POLICY_MIN_AGE=0",
		"SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=32KiB", "SCRIBE_TIER_SCRUB_BYTES_PER_SECOND=32MiB", "SCRIBE_TIER_SCRUB_INTERVAL=1s")})
	disks := make(map[*e2e.Peer]*badDisk)
	for _, p := range c.Nodes {
		disks[p] = newBadDisk(t, p.Dir)
		t.Cleanup(func() { // runs before the disk is unmounted
			if p.IsRunning() {
				p.Kill()
			}
		})
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	f := c.StartTraffic("load", 4, 8<<10, c.Nodes...)
	f.SetPause(*e2e.BadPieces / 6000)

	spoiled := make(map[string]bool)
	for _, p := range c.Nodes {
		e2e.Eventually(t, func() string {
			for _, file := range p.SegmentFiles() {
				segment := strings.TrimSuffix(file[strings.LastIndex(file, "/")+1:], ".seg")
				// a segment that no member can read would be lost
				if !spoiled[segment] && disks[p].tryAddBadSector(file) {
					spoiled[segment] = true
					return ""
				}
			}
			return fmt.Sprintf("node %d has no segment that the others can read", p.ID)
		})
	}

	// A read of an acknowledged write returns its value or fails; it is never wrong.
	var reads, rejected int
	moved := func(name string) (sum float64) {
		for _, p := range c.Nodes {
			sum += p.Process.Metric(name)
		}
		return sum
	}
	progress := []string{"scribe_tier_uploads_total", "scribe_ledger_evictions_total", `scribe_scrub_copies_total{what="file"}`}
	client, rnd := e2e.NewHTTPClient(t), rand.New(rand.NewPCG(1, 9))
	for turn := range 4 { // all activities must make progress in each turn
		before := make([]float64, len(progress))
		for i, name := range progress {
			before[i] = moved(name)
		}
		acked := len(f.AcksSince(time.Time{}))
		for until := time.Now().Add(*e2e.BadPieces / 4); time.Now().Before(until); {
			all := f.AcksSince(time.Time{})
			if len(all) == 0 {
				continue
			}
			w, p := all[rnd.IntN(len(all))], c.Nodes[rnd.IntN(len(c.Nodes))]
			a, _, err := p.Attempt(client, e2e.WaitTimeout, "GET", "/v1/kv/"+url.PathEscape(w.Key), nil)
			switch {
			case err != nil:
				t.Fatal(err)
			case a.Status == 200 && string(a.Body) == w.Value:
				reads++
			case a.Status == 200 || a.Status == 404:
				t.Fatalf("%s: status %d without the written value", a.What, a.Status)
			default:
				rejected++
			}
		}
		e2e.Eventually(t, func() string {
			for i, name := range progress {
				if moved(name) <= before[i] {
					return fmt.Sprintf("turn %d: %s stays at %v", turn, name, before[i])
				}
			}
			if len(f.AcksSince(time.Time{})) == acked {
				return "writes are stalled"
			}
			return ""
		})
		for _, p := range c.Nodes {
			corrupted, _ := p.CorruptCopies()
			for _, d := range corrupted {
				if !spoiled[d.Segment] && !front.isBad(d.Segment) {
					t.Errorf("node %d lists the intact copy %+v as corrupt", p.ID, d)
				}
			}
		}
	}
	f.End()
	sectors := 0
	for _, d := range disks {
		sectors += d.failedReads()
	}
	t.Logf("%d writes, %d reads, %d failed; %d reads of bad sectors and %d of bad objects", len(f.AcksSince(time.Time{})), reads, rejected,
		sectors, front.badRequests())
	if reads < 10*rejected || front.badRequests() == 0 || sectors == 0 {
		t.Errorf("%d of %d reads failed", rejected, reads+rejected)
	}

	front.clearFaults()
	// The backoff after repeated failures is about as long as the faults lasted.
	testkit.Eventually(t, 5*e2e.WaitTimeout+2**e2e.BadPieces, func() string {
		for _, p := range c.Nodes {
			if d, healthy := p.CorruptCopies(); len(d) > 0 || !healthy {
				return fmt.Sprintf("node %d: %+v", p.ID, d)
			}
			for _, g := range p.Segments() {
				if g.Object == "" {
					return fmt.Sprintf("segment %s has no object", g.ID)
				}
			}
		}
		return ""
	})
	f.Verify(t, c.ReplayAll(c.Nodes...))
	for _, p := range c.Nodes {
		p.Stop()
	}
}
