package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A client follows its key file, also if the key is ended just before the file is replaced.
func TestAccessKeyFileIsReread(t *testing.T) {
	var valid atomic.Value
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if shown := r.Header.Get("Authorization"); shown != "Bearer "+valid.Load().(string) {
			http.Error(w, shown, http.StatusUnauthorized)
		} else if r.URL.Path == watchPath { // the key ends while the watch is open
			valid.Store(DrawSecret())
			w.Header().Set("X-Scribe-From", "0")
			fmt.Fprintln(w, `{"status":401,"code":"unauthenticated","resume":0}`)
		} else {
			fmt.Fprint(w, "{}")
		}
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), "key")
	save := func(text string) { testkit.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	first := DrawSecret()
	valid.Store(first)
	save("\xfe\xff\x00" + strings.Join(strings.Split(first+"\r\n", ""), "\x00")) // UTF-16
	invalid, waits, onWait := 0, 0, func() {}
	source, err := CredentialFiles{AccessKey: file, Invalid: func(error) { invalid++ }}.Open()
	testkit.NoError(t, err)
	c, err := New([]string{node.URL}, Options{Credentials: source, Sleep: func(context.Context, time.Duration) error {
		waits++
		onWait()
		return nil
	}})
	testkit.NoError(t, err)
	defer c.CloseIdleConnections()
	testkit.NoError(t, c.Ping(t.Context()))

	second := DrawSecret()
	if save(second[:30]); source.Key(true) != first || invalid != 1 {
		t.Errorf("a half-written key was used, or reported %d times", invalid)
	}
	valid.Store(second)
	onWait = func() { save(valid.Load().(string)) }
	testkit.NoError(t, c.Ping(t.Context()))

	resumed := 0
	for _, err := range c.Watch(t.Context(), WatchOptions{Interrupted: func(error) {
		if resumed++; resumed == 3 {
			onWait = func() {}
		}
	}}) {
		if resumed < 3 || err == nil || strings.Contains(err.Error(), keyPrefix) {
			t.Errorf("the watch was resumed %d times: %v", resumed, err)
		}
	}
	waits = 0
	if err := c.Ping(t.Context()); err == nil || waits > 0 {
		t.Errorf("with a revoked key: %v after %d waits", err, waits)
	}
}

// A client follows a directory of TLS files that is swapped as in Kubernetes, to another CA.
func TestTLSFilesAreReread(t *testing.T) {
	root := t.TempDir()
	var serving atomic.Pointer[tls.Config]
	issue := func(name string) {
		dir, now := filepath.Join(root, name), time.Now()
		_, err := certs.NewAuthority(dir, name, time.Hour, now, false)
		testkit.NoError(t, err)
		ca, err := certs.OpenAuthority(dir, now)
		testkit.NoError(t, err)
		_, err = ca.Issue(certs.Node, "tls", []string{"127.0.0.1"}, time.Hour, now, false)
		testkit.NoError(t, err)
		s, err := certs.NewServer(certs.ServerOptions{Files: certs.Files{Cert: dir + "/tls.pem", Key: dir + "/tls-key.pem", CA: dir + "/ca.pem"}})
		testkit.NoError(t, err)
		config, _ := s.Config().GetConfigForClient(nil)
		serving.Store(config)
		testkit.NoError(t, os.Symlink(name, root+"/next"))
		testkit.NoError(t, os.Rename(root+"/next", root+"/data"))
	}
	issue("old")
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		fmt.Fprint(w, "{}")
	}))
	node.Config.ErrorLog = log.New(io.Discard, "", 0)
	node.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return serving.Load(), nil }}
	node.StartTLS()
	defer node.Close()
	source, err := CredentialFiles{CA: root + "/data/ca.pem", Cert: root + "/data/tls.pem", CertKey: root + "/data/tls-key.pem"}.Open()
	testkit.NoError(t, err)
	c, err := New([]string{node.URL}, Options{Credentials: source})
	testkit.NoError(t, err)
	defer c.CloseIdleConnections()
	testkit.NoError(t, c.Ping(t.Context()))
	issue("new")
	testkit.NoError(t, c.Ping(t.Context()))
	if name := c.certificateName(); name != "tls" {
		t.Errorf("the certificate's name is %q", name)
	}
	used := source.TLS(false)
	if testkit.NoError(t, os.Rename(root+"/old/tls-key.pem", root+"/new/tls-key.pem")); source.TLS(true) != used {
		t.Error("a mismatched pair replaced the previous one")
	}
	if _, err := New(nil, Options{Credentials: source, HTTPClient: &http.Client{}}); err == nil {
		t.Error("TLS files were ignored for a custom HTTPClient")
	}
}

func TestCredentialSourceIsNotSentInClear(t *testing.T) {
	if _, err := New([]string{"http://ledger.invalid"}, Options{Credentials: CredentialSource{Key: func(bool) string { return testKey }}}); err == nil {
		t.Error("no error")
	}
}

const testKey = "scribe_abcdefghijklmnopqrstuvwxyz234567abcdefghijklmnopqrst"

// The access key is sent only to the endpoint, never to a redirect target, and appears in no error.
func TestAccessKeyIsSentOnlyToEndpoints(t *testing.T) {
	var elsewhere []string
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		elsewhere = append(elsewhere, r.Header.Get("Authorization"))
	}))
	defer other.Close()
	var shown string
	long := strings.Repeat("x", maxProblemText-20)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown = r.Header.Get("Authorization")
		if r.URL.Path == "/v1/kv/echo" { // Some proxies echo the request in an error page.
			http.Error(w, long+shown, http.StatusForbidden)
			return
		}
		w.Header().Set("Location", other.URL+r.URL.Path)
		w.WriteHeader(http.StatusTemporaryRedirect)
	}))
	defer node.Close()
	for _, own := range []*http.Client{nil, {}} {
		c, err := New([]string{node.URL}, Options{Key: testKey + "\n", HTTPClient: own})
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseIdleConnections()
		for _, key := range []string{"a", "echo"} {
			_, err := c.Get(context.Background(), key, GetOptions{})
			if err == nil || strings.Contains(err.Error(), "abcdef") {
				t.Errorf("%s: %v", key, err)
			}
		}
		if shown != "Bearer "+testKey || len(elsewhere) > 0 {
			t.Errorf("the node was shown %q, and others %q", shown, elsewhere)
		}
		if own != nil && own.CheckRedirect != nil {
			t.Error("the caller's own client was changed")
		}
	}
}

func TestKeyIsNotSentInClear(t *testing.T) {
	for endpoint, wantRejected := range map[string]bool{
		"http://127.0.0.1:8001": false, "http://[::1]:8001": false, "http://localhost": false, "https://10.0.0.1": false,
		"http://10.0.0.1:8001": true, "http://ledger.example.com": true, "http://localhost.example.com": true, "http://0.0.0.0:1": true,
	} {
		if _, err := New([]string{DefaultEndpoint, endpoint}, Options{Key: testKey}); errors.Is(err, ErrKeyInClear) != wantRejected {
			t.Errorf("%s: %v", endpoint, err)
		}
		if _, err := New([]string{endpoint}, Options{Key: testKey, KeyInClear: true}); err != nil {
			t.Errorf("%s, when asked for: %v", endpoint, err)
		}
	}
	for _, bad := range []string{testKey + "\r\nX-Other: 1", "two words", "käse"} {
		if _, err := New(nil, Options{Key: bad}); err == nil || strings.Contains(err.Error(), bad) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	if _, err := New([]string{"http://orders:" + testKey + "@h:80x"}, Options{}); err == nil || strings.Contains(err.Error(), testKey) {
		t.Errorf("a key in an endpoint: %v", err)
	}
}

// The client honours the Retry-After of a 429 response while the request has time left.
func TestRateLimit(t *testing.T) {
	second := time.Second
	limited := slices.Repeat([]string{"429 after 5"}, 9)
	for name, tc := range map[string]struct {
		responses []string
		rounds    int
		time      time.Duration // context deadline; 0 means none
		ok        bool
		slept     []time.Duration
	}{
		"more often than there are rounds": {append(limited[:6:6], "201"), 4, 0, true, slices.Repeat([]time.Duration{5 * second}, 6)},
		"longer than an attempt may take":  {append(slices.Repeat(limited, 2), "201"), 4, 0, false, slices.Repeat([]time.Duration{5 * second}, 12)},
		"longer than the request has":      {[]string{"429 after 60", "201"}, 4, 10 * second, false, nil},
		"as long as the request has":       {[]string{"429 after 60", "201"}, 4, 100 * second, true, []time.Duration{60 * second}},
		"without retries":                  {[]string{"429 after 1", "201"}, 1, 0, false, nil},
	} {
		s := &script{responses: tc.responses}
		c := s.client(t)
		c.opts.Rounds = tc.rounds
		ctx, cancel := context.WithCancel(context.Background())
		if tc.time > 0 {
			ctx, cancel = context.WithTimeout(ctx, tc.time)
		}
		_, err := c.Put(ctx, "a", []byte("v"), PutOptions{})
		cancel()
		if tc.ok != (err == nil) || !tc.ok && !IsCode(err, CodeRateLimited) || !slices.Equal(s.slept, tc.slept) {
			t.Errorf("%s: %v, after waits of %v", name, err, s.slept)
		}
		var e *Error
		if errors.As(err, &e) && e.RetryAfter() == 0 {
			t.Errorf("%s: the error does not say when to come back", name)
		}
	}
}

func TestAccessErrors(t *testing.T) {
	for status, code := range map[int]Code{401: CodeUnauthenticated, 403: CodeForbidden} {
		asked := 0
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			asked++
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"code":%q,"detail":"why"}`, code)
		}))
		defer node.Close()
		c, err := New([]string{node.URL}, Options{Key: testKey})
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseIdleConnections()
		if _, err := c.Put(context.Background(), "a", []byte("v"), PutOptions{}); !IsCode(err, code) || errors.As(err, new(*OutcomeUnknownError)) || asked != 1 {
			t.Errorf("%d: %v after %d attempts", status, err, asked)
		}
	}
}
