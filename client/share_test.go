package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// A shareFixture echoes calls through a sharer. A request takes a millisecond, or an hour if it has
// the call "stuck". It fails if it has the call "bad".
type shareFixture struct {
	*testing.T
	sharer[string, string]
	callers sync.WaitGroup

	log      sync.Mutex
	requests []string
	contexts map[string]context.Context // by request
}

var errBadCall = errors.New("bad call")

func (f *shareFixture) send(ctx context.Context, calls []string) ([]string, error) {
	request, duration := strings.Join(calls, " "), time.Millisecond
	f.log.Lock()
	f.requests, f.contexts[request] = append(f.requests, request), ctx
	f.log.Unlock()
	if slices.Contains(calls, "stuck") {
		duration = time.Hour
	}
	switch err := backoff.Sleep(ctx, duration); {
	case err != nil:
		return nil, err
	case slices.Contains(calls, "bad"):
		return nil, errBadCall
	}
	return calls, nil
}

// start starts a call, which must end with the error want after that much time.
func (f *shareFixture) start(ctx context.Context, call string, want error, after time.Duration) {
	f.callers.Go(func() {
		began := time.Now()
		got, err := f.do(ctx, call, len(call), f.send)
		if took := time.Since(began); !errors.Is(err, want) || err == nil && got != call || took != after {
			f.Errorf("%.20s: got %.20q, %v after %v, want %v after %v", call, got, err, took, want, after)
		}
	})
	synctest.Wait()
}

// occupy starts as many calls as are sent without waiting.
func (f *shareFixture) occupy(call string, duration time.Duration) {
	for range maxUnsharedRequests {
		f.start(f.Context(), call, nil, duration)
	}
}

func (f *shareFixture) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(f.Context(), d)
	f.Cleanup(cancel)
	return ctx
}

func TestSharer(t *testing.T) {
	const ms = time.Millisecond
	large := strings.Repeat("x", maxSharedBytes)
	for name, tt := range map[string]struct {
		requests []string
		run      func(f *shareFixture)
	}{
		"later calls share the next request": {[]string{"1", "1", "a b c"}, func(f *shareFixture) {
			f.occupy("1", ms)
			for _, call := range []string{"a", "b", "c"} {
				f.start(f.Context(), call, nil, 2*ms)
			}
		}},
		"a call never joins a request that was sent": {[]string{"stuck", "stuck", "a b", "c"}, func(f *shareFixture) {
			f.occupy("stuck", time.Hour)
			f.start(f.Context(), "a", nil, minShareWait+ms)
			f.start(f.Context(), "b", nil, minShareWait+ms)
			time.Sleep(minShareWait + ms/2)
			f.start(f.Context(), "c", nil, minShareWait+ms) // two requests remain in flight
		}},
		"a request of one call has its context": {[]string{"1", "1", "a"}, func(f *shareFixture) {
			f.occupy("1", ms)
			ctx := f.within(time.Hour)
			f.start(ctx, "a", nil, 2*ms)
			if f.callers.Wait(); f.contexts["a"] != ctx {
				f.Error("the request has another context")
			}
		}},
		"a failed request is repeated for each call": {[]string{"1", "1", "a bad", "a", "bad"}, func(f *shareFixture) {
			f.occupy("1", ms)
			f.start(f.Context(), "a", nil, 3*ms)
			f.start(f.Context(), "bad", errBadCall, 3*ms)
		}},
		"a stuck call delays the others only briefly": {[]string{"1", "1", "a stuck", "a", "stuck"}, func(f *shareFixture) {
			f.occupy("1", ms)
			f.start(f.Context(), "a", nil, minPatience+2*ms)
			f.start(f.Context(), "stuck", nil, minPatience+time.Hour+ms)
		}},
		"a call keeps half of its time": {[]string{"1", "1", "a stuck", "a", "stuck"}, func(f *shareFixture) {
			f.occupy("1", ms)
			f.start(f.within(21*ms), "a", nil, 12*ms)
			f.start(f.Context(), "stuck", nil, 11*ms+time.Hour)
		}},
		"a tentative result waits for the shared request": {[]string{"1", "1", "a stuck", "a", "stuck"}, func(f *shareFixture) {
			f.isTentative = func(result string) bool { return result == "a" }
			f.occupy("1", ms)
			f.start(f.Context(), "a", nil, time.Hour+ms)
			f.start(f.Context(), "stuck", nil, minPatience+time.Hour+ms)
		}},
		"a request has the latest deadline, and each call its own": {[]string{"1", "1", "stuck stuck", "stuck", "stuck"}, func(f *shareFixture) {
			f.occupy("1", ms)
			want := time.Now().Add(time.Minute)
			f.start(f.within(time.Second), "stuck", context.DeadlineExceeded, time.Second)
			f.start(f.within(time.Minute), "stuck", context.DeadlineExceeded, time.Minute)
			f.callers.Wait()
			if got, _ := f.contexts["stuck stuck"].Deadline(); !got.Equal(want) {
				f.Errorf("deadline %v, want %v", got, want)
			}
		}},
		"a request ends with its last call": {[]string{"1", "1", "a stuck"}, func(f *shareFixture) {
			f.occupy("1", ms)
			ctx, cancel := context.WithCancel(f.Context())
			time.AfterFunc(10*ms, cancel)
			f.start(ctx, "a", context.Canceled, 10*ms)
			f.start(ctx, "stuck", context.Canceled, 10*ms)
		}},
		"an abandoned call is not sent": {[]string{"1", "1"}, func(f *shareFixture) {
			f.occupy("1", ms)
			f.start(f.within(ms/2), "a", context.DeadlineExceeded, ms/2)
		}},
		"a full request does not wait": {[]string{"stuck", "stuck", "a " + large, strings.Repeat("b ", maxSharedCalls-1) + "b"}, func(f *shareFixture) {
			f.occupy("stuck", time.Hour)
			for _, call := range append([]string{"a", large}, slices.Repeat([]string{"b"}, maxSharedCalls)...) {
				f.start(f.Context(), call, nil, ms)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &shareFixture{T: t, contexts: make(map[string]context.Context)}
				tt.run(f)
				f.callers.Wait()
				synctest.Wait()
				if got, want := slices.Sorted(slices.Values(f.requests)), slices.Sorted(slices.Values(tt.requests)); !slices.Equal(got, want) {
					t.Errorf("requests %.20q, want %.20q", got, want)
				}
				if f.inFlight != 0 || f.next != nil {
					t.Errorf("%d requests are in flight, and the next is %v", f.inFlight, f.next)
				}
			})
		})
	}
}

func TestCallsThatCannotShare(t *testing.T) {
	plain := t.Context()
	for name, tt := range map[string]struct {
		o    Options
		ctx  context.Context
		via  sender
		want bool
	}{
		"a plain call":      {Options{Header: http.Header{"User-Agent": {"x"}}}, plain, sender{}, true},
		"NoSharing":         {Options{NoSharing: true}, plain, sender{}, false},
		"a default subject": {Options{Header: http.Header{"x-scribe-subject": {"ann"}}}, plain, sender{}, false},
		"a position":        {Options{}, plain, sender{position: "1-00"}, false},
		"a local read":      {Options{}, plain, sender{local: new(localRead)}, false},
		"a trace":           {Options{}, httptrace.WithClientTrace(plain, new(httptrace.ClientTrace)), sender{}, false},
	} {
		c, err := New(nil, tt.o)
		if err != nil {
			t.Fatal(err)
		}
		tt.via.d = &c.dispatcher
		if tt.via.canShare(tt.ctx) != tt.want {
			t.Errorf("%s: canShare is not %t", name, tt.want)
		}
	}
}
