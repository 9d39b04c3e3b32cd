package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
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
