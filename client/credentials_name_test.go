package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// A namingServer reports the names of its access keys, and counts the requests.
type namingServer struct {
	names         sync.Map // by access key
	lookups, puts atomic.Int32
	current       atomic.Value // the client's access key
}

func (s *namingServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, isValid := s.names.Load(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	switch {
	case !isValid:
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"code":"unauthenticated"}`)
	case r.URL.Path == whoamiPath:
		s.lookups.Add(1)
		fmt.Fprintf(w, `{"protected":%t,"name":%q}`, name != "", name)
	default:
		s.puts.Add(1)
		fmt.Fprintf(w, `{"seq":1,"time":"2026-11-22T10:00:00.000001Z","leaf_hash":"%064d"}`, 0)
	}
}

func TestPinnedKeyName(t *testing.T) {
	const first, second, writers = "scribe_first", "scribe_second", 8
	for _, tc := range []struct {
		name          string
		before, after map[string]string // the valid access keys when the name is pinned, and after the replacement
		hasWritten    bool              // with the first access key, before its name is known
		isChanged     bool
		wantLookups   int32
	}{
		{"rotation", map[string]string{first: "a"}, map[string]string{second: "a"}, false, false, 2},
		{"another name", map[string]string{first: "a"}, map[string]string{second: "b"}, false, true, 2},
		{"rotation before the name is known", nil, map[string]string{first: "a", second: "a"}, false, false, 2},
		{"another name before the name is known", nil, map[string]string{first: "a", second: "b"}, false, true, 2},
		{"the name is never known", nil, map[string]string{second: "a"}, true, true, 1},
		{"the first access key has never worked", nil, map[string]string{second: "a"}, false, false, 1},
		{"unprotected", map[string]string{first: ""}, map[string]string{first: "", second: ""}, false, false, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := new(namingServer)
			server := httptest.NewServer(s)
			defer server.Close()
			setNames := func(names map[string]string) {
				s.names.Clear()
				for key, name := range names {
					s.names.Store(key, name)
				}
			}
			s.current.Store(first)
			source := CredentialSource{Key: func(bool) string { return s.current.Load().(string) }}
			c, err := New([]string{server.URL}, Options{Credentials: source, NoSharing: true})
			if err != nil {
				t.Fatal(err)
			}
			setNames(tc.before)
			if err := c.PinKeyName(t.Context()); (err != nil) != (tc.before == nil) {
				t.Fatalf("PinKeyName: %v", err)
			}
			if tc.hasWritten {
				setNames(map[string]string{first: "a"})
			}
			if tc.before == nil {
				if _, err := c.Put(t.Context(), "k", nil, PutOptions{}); (err == nil) != tc.hasWritten {
					t.Fatalf("Put with the first access key: %v", err)
				}
				s.puts.Store(0)
			}
			setNames(tc.after)

			s.current.Store("scribe_invalid")
			if err := c.CheckKeyName(t.Context()); !IsCode(err, CodeUnauthenticated) {
				t.Errorf("an invalid access key: %v", err)
			}
			s.current.Store(second)
			var puts sync.WaitGroup
			for range writers {
				puts.Go(func() {
					_, err := c.Put(t.Context(), "k", nil, PutOptions{})
					isStopped := errors.Is(err, ErrKeyNameChanged) && !errors.As(err, new(*OutcomeUnknownError))
					if isStopped != tc.isChanged || (err != nil && !isStopped) {
						t.Errorf("Put: %v", err)
					}
				})
			}
			puts.Wait()
			if n := s.puts.Load(); (n == 0) != tc.isChanged {
				t.Errorf("the server got %d puts", n)
			}
			if n := s.lookups.Load(); n != tc.wantLookups {
				t.Errorf("%d lookups, want %d", n, tc.wantLookups)
			}
		})
	}
}
