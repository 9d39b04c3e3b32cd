package e2e

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A StoreProxy forwards requests to an S3 server, counts them, and simulates outages.
type StoreProxy struct {
	URL      string
	IsDown   atomic.Bool  // while set, the proxy closes the connection of each new request
	Delay    atomic.Int64 // in nanoseconds, of each request and of each MiB of a response
	Requests atomic.Int64
	// DataReads counts the reads of the ledger's data, and DataBytes their responses. Listings and the
	// objects that describe the archive do not count.
	DataReads, DataBytes atomic.Int64

	mu    sync.Mutex
	trips *roundTrips // nil unless CountRoundTrips is running; guarded by mu
}

// StartStoreProxy starts a proxy for the S3 server at endpoint. It stops when the test ends.
func StartStoreProxy(t testing.TB, endpoint string) *StoreProxy {
	t.Helper()
	target, err := url.Parse(endpoint)
	testkit.NoError(t, err)
	forwarder := testkit.NewProxy(target)
	forwarder.ErrorLog = log.New(io.Discard, "", 0)
	p := &StoreProxy{}
	forwarder.ModifyResponse = func(response *http.Response) error {
		if isDataRead(response.Request) {
			p.DataBytes.Add(max(response.ContentLength, 0))
		}
		time.Sleep(time.Duration(p.Delay.Load() * (response.ContentLength >> 20)))
		return nil
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.Requests.Add(1)
		if p.IsDown.Load() {
			panic(http.ErrAbortHandler)
		}
		time.Sleep(time.Duration(p.Delay.Load()))
		if isDataRead(r) {
			p.DataReads.Add(1)
			p.awaitTrip()
		}
		forwarder.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.URL = server.URL
	return p
}

var dataPath = regexp.MustCompile(`/(segments|digests|tile)/`)

func isDataRead(r *http.Request) bool {
	return r.Method == http.MethodGet && dataPath.MatchString(r.URL.Path)
}

// tripPause is the time without a new read after which the waiting reads count as one round trip.
const tripPause = 300 * time.Millisecond

// roundTrips holds back reads, and releases them together once the node sends no more.
type roundTrips struct {
	count    int
	lastRead time.Time
	released chan struct{} // nil if no read is waiting
}

// CountRoundTrips returns the number of times that run has to wait for data reads. Reads that do not
// depend on each other's responses count once.
func (p *StoreProxy) CountRoundTrips(run func()) int {
	trips := new(roundTrips)
	p.mu.Lock()
	p.trips = trips
	p.mu.Unlock()
	run()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trips = nil
	return trips.count
}

func (p *StoreProxy) awaitTrip() {
	p.mu.Lock()
	trips := p.trips
	if trips == nil {
		p.mu.Unlock()
		return
	}
	trips.lastRead = time.Now()
	if trips.released == nil {
		trips.count++
		trips.released = make(chan struct{})
		go p.releaseAfterPause(trips)
	}
	released := trips.released
	p.mu.Unlock()
	<-released
}

func (p *StoreProxy) releaseAfterPause(trips *roundTrips) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for left := tripPause; left > 0; left = tripPause - time.Since(trips.lastRead) {
		p.mu.Unlock()
		time.Sleep(left)
		p.mu.Lock()
	}
	close(trips.released)
	trips.released = nil
}
