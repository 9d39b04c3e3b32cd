package e2e

import (
	"encoding/json"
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
)

// badStore stands in front of an S3 server, and some segments' objects cannot be had through it: of these, half are refused, and
// half come with a wrong byte. All else goes through.
type badStore struct {
	url string
	one int // of so many objects is bad

	mu     sync.Mutex
	lifted bool
	seen   map[string]int // objects, in the order in which they were first asked for
	hits   int            // requests for bad ones
}

type badKind int

const (
	soundObject badKind = iota
	refusedObject
	wrongObject
)

func newBadStore(t testing.TB, behind string, one int) *badStore {
	t.Helper()
	target, err := url.Parse(behind)
	if err != nil {
		t.Fatal(err)
	}
	s := &badStore{one: one, seen: make(map[string]int)}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host // it is signed
	}, ModifyResponse: func(r *http.Response) error {
		if r.Request.Method == http.MethodGet && r.StatusCode/100 == 2 && s.ask(r.Request.URL.Path) == wrongObject {
			r.Body = &wrongByte{ReadCloser: r.Body}
		}
		return nil
	}, ErrorLog: log.New(io.Discard, "", 0)} // clients give up requests
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if (r.Method == http.MethodGet || r.Method == http.MethodHead) && s.ask(r.URL.Path) == refusedObject {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	s.url = front.URL
	return s
}

// ask says how an object is.
func (s *badStore) ask(path string) badKind {
	_, name, segment := strings.Cut(path, "/segments/")
	s.mu.Lock()
	defer s.mu.Unlock()
	if !segment || s.lifted {
		return soundObject
	}
	n, known := s.seen[name]
	if !known {
		n = len(s.seen)
		s.seen[name] = n
	}
	kind := s.kind(n)
	if kind != soundObject {
		s.hits++
	}
	return kind
}

func (s *badStore) kind(n int) badKind {
	switch {
	case n%s.one != 1:
		return soundObject
	case n/s.one%2 == 0:
		return wrongObject
	}
	return refusedObject
}

func (s *badStore) lift() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lifted = true
}

func (s *badStore) asked() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hits
}

// has says whether a segment has a bad object.
func (s *badStore) has(segment string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, n := range s.seen {
		if strings.HasPrefix(name, segment) && s.kind(n) != soundObject {
			return true
		}
	}
	return false
}

// wrongByte changes the first byte.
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

// damagedCopy is one of `damaged` in /health.
type damagedCopy struct{ Segment, What, Problem string }

// damaged is what /health lists; healthy is false while the node does not serve, as without a leader.
func (s *scribe) damaged() (out []damagedCopy, healthy bool) {
	s.t.Helper()
	var h struct{ Damaged []damagedCopy }
	a := s.get("/health")
	if err := json.Unmarshal(a.body, &h); err != nil {
		s.t.Fatal(err)
	}
	return h.Damaged, a.status == 200
}

// TestBadPieces: each member has a disk with a bad sector, and some objects of the store are refused or come damaged. Writes,
// uploads, evictions, scrubbing and all other reads go on, /health lists what is bad and nothing else, and once the faults are
// over all is mended without a hand.
func TestBadPieces(t *testing.T) {
	t.Parallel() // most of its time it waits
	store := s3test.Start(t)
	front := newBadStore(t, store.Endpoint, *badObjects)
	c := newCluster(t, clusterOptions{env: append(onStore(store), "SCRIBE_TIER_S3_ENDPOINT="+front.url, "SCRIBE_TIER_POLICY_MIN_AGE=0",
		"SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=32KiB", "SCRIBE_TIER_SCRUB_BYTES_PER_SECOND=32MiB", "SCRIBE_TIER_SCRUB_INTERVAL=1s")})
	disks := make(map[*peer]*badDisk)
	for _, p := range c.nodes {
		disks[p] = newBadDisk(t, p.dir)
		t.Cleanup(func() { // before the disk goes
			if p.running() {
				p.kill()
			}
		})
	}
	c.startAll()
	c.awaitReady(c.nodes...)
	f := c.startTraffic("load", 4, 8<<10, c.nodes...)
	f.slow(*badPieces / 6000)

	spoiled := make(map[string]bool)
	for _, p := range c.nodes {
		eventually(t, func() string {
			for _, file := range p.segmentFiles() {
				segment := strings.TrimSuffix(file[strings.LastIndex(file, "/")+1:], ".seg")
				if !spoiled[segment] && disks[p].spoilIfThere(file) { // what no member can read is lost
					spoiled[segment] = true
					return ""
				}
			}
			return fmt.Sprintf("node %d has no segment that the others can read", p.id)
		})
	}

	// What was acknowledged is read, or said to be damaged or away where that is so.
	var reads, refused int
	moved := func(name string) (sum float64) {
		for _, p := range c.nodes {
			sum += p.scribe.metric(name)
		}
		return sum
	}
	progress := []string{"scribe_tier_uploads_total", "scribe_ledger_evictions_total", `scribe_scrub_copies_total{what="file"}`}
	client, rnd := clientOf(t), rand.New(rand.NewPCG(1, 9))
	for turn := range 4 { // in each of them everything gets on
		before := make([]float64, len(progress))
		for i, name := range progress {
			before[i] = moved(name)
		}
		acked := len(f.since(time.Time{}))
		for until := time.Now().Add(*badPieces / 4); time.Now().Before(until); {
			all := f.since(time.Time{})
			if len(all) == 0 {
				continue
			}
			w, p := all[rnd.IntN(len(all))], c.nodes[rnd.IntN(len(c.nodes))]
			a, _, err := p.attempt(client, patience, "GET", "/v1/kv/"+url.PathEscape(w.key), nil)
			switch {
			case err != nil:
				t.Fatal(err)
			case a.status == 200 && string(a.body) == w.value:
				reads++
			case a.status == 200 || a.status == 404:
				t.Fatalf("%s: status %d with other bytes than were written", a.what, a.status)
			default:
				refused++
			}
		}
		eventually(t, func() string {
			for i, name := range progress {
				if moved(name) <= before[i] {
					return fmt.Sprintf("turn %d: %s stays at %v", turn, name, before[i])
				}
			}
			if len(f.since(time.Time{})) == acked {
				return "writes stand still"
			}
			return ""
		})
		for _, p := range c.nodes {
			damaged, _ := p.damaged()
			for _, d := range damaged {
				if !spoiled[d.Segment] && !front.has(d.Segment) {
					t.Errorf("node %d lists %+v, which is good", p.id, d)
				}
			}
		}
	}
	f.end()
	sectors := 0
	for _, d := range disks {
		sectors += d.failed()
	}
	t.Logf("%d writes, %d reads, %d refused; %d reads of bad sectors and %d of bad objects", len(f.since(time.Time{})), reads, refused,
		sectors, front.asked())
	if reads < 10*refused || front.asked() == 0 || sectors == 0 {
		t.Errorf("%d of %d reads were refused", refused, reads+refused)
	}

	front.lift()
	// What has failed again and again is tried after a pause that is about as long as the faults have lasted.
	eventuallyIn(t, 5*patience+2**badPieces, func() string {
		for _, p := range c.nodes {
			if d, healthy := p.damaged(); len(d) > 0 || !healthy {
				return fmt.Sprintf("node %d: %+v", p.id, d)
			}
			for _, g := range p.segments() {
				if g.Object == "" {
					return fmt.Sprintf("segment %s has no object", g.ID)
				}
			}
		}
		return ""
	})
	f.verify(t, c.replayAll(c.nodes...))
	for _, p := range c.nodes {
		p.stop()
	}
}
