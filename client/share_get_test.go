package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// keyListServer serves /v1/get. Each value is its key, and each state is the number of its request.
type keyListServer struct {
	mu       sync.Mutex
	requests []string
}

func (s *keyListServer) RoundTrip(r *http.Request) (*http.Response, error) {
	keys, err := requestedKeys(r)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.requests = append(s.requests, strings.Join(keys, " "))
	seq := len(s.requests)
	s.mu.Unlock()
	if time.Sleep(time.Millisecond); slices.Contains(keys, "slow") {
		time.Sleep(time.Second)
	}
	w := httptest.NewRecorder()
	if slices.Contains(keys, "forbidden") {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"status":403,"code":"forbidden"}`)
		return w.Result(), nil
	}
	var entries []string
	for _, key := range keys {
		entries = append(entries, fmt.Sprintf(`{"seq":0,"time":"2026-01-01T00:00:00.000000Z","op":"put","key":%q,"value":%[1]q,"size":%d,"leaf_hash":"%064d"}`, key, len(key), 0))
	}
	fmt.Fprintf(w, `{"as_of_seq":%d,"entries":[%s]}`, seq, strings.Join(entries, ","))
	return w.Result(), nil
}

func TestConcurrentReadsShareALaterRequest(t *testing.T) {
	for _, tt := range []struct {
		name            string
		reads, requests []string
	}{
		{"shared", []string{"a", "b c", "d"}, []string{"a", "b c d"}},
		{"after a stuck request", []string{"slow", "b", "c"}, []string{"slow", "b c"}},
		{"another read fails", []string{"a", "b", "forbidden"}, []string{"a", "b", "b forbidden", "forbidden"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := new(keyListServer)
				c, err := New(nil, Options{HTTPClient: &http.Client{Transport: server}})
				if err != nil {
					t.Fatal(err)
				}
				c.sharing.txReads.inFlight = maxUnsharedRequests - 1 // as if other requests were stuck
				var reads sync.WaitGroup
				for i, list := range tt.reads {
					reads.Go(func() { checkSharedRead(t, c, strings.Fields(list), i == 0) })
					synctest.Wait()
				}
				reads.Wait()
				if got, want := slices.Sorted(slices.Values(server.requests)), slices.Sorted(slices.Values(tt.requests)); !slices.Equal(got, want) {
					t.Errorf("requests %q, want %q", got, want)
				}
			})
		})
	}
}

func checkSharedRead(t *testing.T, c *Client, keys []string, isFirst bool) {
	began := time.Now()
	state, err := c.readNewestState(t.Context(), keys)
	if keys[0] == "forbidden" {
		if !IsCode(err, CodeForbidden) {
			t.Errorf("%q: %v", keys, err)
		}
		return
	}
	if err != nil || !slices.EqualFunc(state.Values, keys, func(v *Value, key string) bool { return string(v.Data) == key }) {
		t.Errorf("%q: %+v, %v", keys, state, err)
	} else if !isFirst && (state.AsOf == 2 || time.Since(began) >= time.Second) {
		t.Errorf("%q used or awaited a request that was sent before it", keys)
	}
}
