package cold

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A remoteTransport simulates a remote store. It delays the first byte of each response and limits
// the total bandwidth.
type remoteTransport struct {
	next  http.RoundTripper
	delay time.Duration
	rate  float64 // bytes per second; 0 means unlimited

	mu   sync.Mutex
	free time.Time // when the next byte may be delivered
}

// farBurst is the idle time that can be made up later, because sleeping is imprecise.
const farBurst = 10 * time.Millisecond

// RoundTrip implements http.RoundTripper.
func (f *remoteTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	t := time.NewTimer(f.delay)
	defer t.Stop()
	select {
	case <-t.C:
	case <-q.Context().Done():
		return nil, q.Context().Err()
	}
	a, err := f.next.RoundTrip(q)
	if err == nil && f.rate > 0 {
		a.Body = &throttledBody{a.Body, f}
	}
	return a, err
}

// A throttledBody is a rate-limited response body.
type throttledBody struct {
	io.ReadCloser
	f *remoteTransport
}

func (s *throttledBody) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	f, now := s.f, time.Now()
	f.mu.Lock()
	if earliest := now.Add(-farBurst); f.free.Before(earliest) {
		f.free = earliest
	}
	f.free = f.free.Add(time.Duration(float64(n) / f.rate * float64(time.Second)))
	wait := f.free.Sub(now)
	f.mu.Unlock()
	if wait > 0 {
		time.Sleep(wait)
	}
	return n, err
}
