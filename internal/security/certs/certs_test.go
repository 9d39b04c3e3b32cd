package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

// issuer is a CA in a test directory.
type issuer struct {
	t   *testing.T
	dir string
	ca  *Authority
}

func newIssuer(t *testing.T) *issuer {
	t.Helper()
	i := &issuer{t: t, dir: filepath.Join(t.TempDir(), "certs")}
	if _, err := NewAuthority(i.dir, "test", 3650*day, now.Add(-400*day), false); err != nil {
		t.Fatal(err)
	}
	var err error
	if i.ca, err = OpenAuthority(i.dir, now); err != nil {
		t.Fatal(err)
	}
	return i
}

func (i *issuer) issue(role Role, name string, at time.Time, lifetime time.Duration) Files {
	i.t.Helper()
	if _, err := i.ca.Issue(role, name, []string{"127.0.0.1", "Ledger.example.com"}, lifetime, at, true); err != nil {
		i.t.Fatal(err)
	}
	return i.files(name)
}

func (i *issuer) files(name string) Files {
	return Files{Cert: filepath.Join(i.dir, name+".pem"), Key: filepath.Join(i.dir, name+"-key.pem")}
}

func at(t time.Time) func() time.Time { return func() time.Time { return t } }

// Each invalid file is reported in one line that names the file and the problem.
func TestInvalidFiles(t *testing.T) {
	i := newIssuer(t)
	good := i.issue(Node, "good", now, 90*day)
	file := func(name, text string, mode os.FileMode) string {
		path := filepath.Join(i.dir, name)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil { // override the umask
			t.Fatal(err)
		}
		return path
	}
	key, err := os.ReadFile(good.Key)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		files       Files
		part        Part
		wantMessage string
	}{
		"expired":         {i.issue(Node, "old", now.Add(-10*day), 9*day), Cert, "expired on 2026-11-30T12:00:00Z"},
		"not yet valid":   {i.issue(Node, "new", now.Add(2*day), 9*day), Cert, "not valid before 2026-12-03T11:00:00Z"},
		"a client's":      {i.issue(Client, "client", now, 9*day), Cert, "not for servers"},
		"absent":          {Files{Cert: filepath.Join(i.dir, "absent"), Key: good.Key}, Cert, "does not exist"},
		"a directory":     {Files{Cert: i.dir, Key: good.Key}, Cert, "is a directory"},
		"no certificate":  {Files{Cert: good.Key, Key: good.Key}, Cert, "holds no certificate"},
		"without the key": {Files{Cert: good.Cert, Key: good.Cert}, Key, "holds no private key in PEM form; use the key"},
		"another's key":   {Files{Cert: good.Cert, Key: i.files("ca").Key}, Key, "is not the key of the certificate in " + good.Cert},
		"open to all":     {Files{Cert: good.Cert, Key: file("open.pem", string(key), 0o604)}, Key, "others can read"},
		"group may write": {Files{Cert: good.Cert, Key: file("group.pem", string(key), 0o660)}, Key, "others can read or change"},
		"locked key": {Files{Cert: good.Cert, Key: file("locked.pem", "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n", 0o600)},
			Key, "password-protected"},
		"garbled key": {Files{Cert: good.Cert, Key: file("garbled.pem", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", 0o600)}, Key, "cannot be read"},
		"no CA":       {Files{Cert: good.Cert, Key: good.Key, CA: file("empty.pem", "", 0o644)}, CA, "holds no certificate"},
	} {
		_, err := NewServer(ServerOptions{Files: tc.files, Now: at(now)})
		var wrong *Error
		if !errors.As(err, &wrong) || wrong.Part != tc.part || !strings.Contains(err.Error(), tc.wantMessage) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, which does not say %q of part %d", name, err, tc.wantMessage, tc.part)
		}
	}
	if _, err := NewServer(ServerOptions{Files: Files{Cert: good.Cert, Key: file("mounted.pem", string(key), 0o640)}, Now: at(now)}); err != nil {
		t.Errorf("a key that a group may read: %v", err)
	}
}

// New files are used once both are in place. Invalid ones change nothing and are logged once. A
// certificate that is not yet valid is used when it becomes valid.
func TestReplacedFiles(t *testing.T) {
	i := newIssuer(t)
	var log bytes.Buffer
	clock := now
	s, err := NewServer(ServerOptions{Files: i.issue(Node, "node", now, 90*day), Now: func() time.Time { return clock },
		Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	looks := func(n int) {
		for range n {
			s.pollFiles()
		}
	}
	expect := func(what string, expires time.Time, wantMessage string, lines int) {
		t.Helper()
		if !s.Expires().Equal(expires) {
			t.Errorf("%s: the certificate expires at %v, want %v", what, s.Expires(), expires)
		}
		if got := log.String(); strings.Count(got, "\n") != lines || !strings.Contains(got, wantMessage) {
			t.Errorf("%s: the log has\n%s", what, got)
		}
		log.Reset()
	}
	expires := now.Add(90 * day)
	looks(3)
	expect("the same files", expires, "", 0)

	i.issue(Node, "node", now, 100*day)
	looks(1)
	expect("seen once", expires, "", 0)
	looks(3)
	expires = now.Add(100 * day)
	expect("replaced", expires, "loaded certificate", 1)

	if err := os.Remove(s.opt.Files.Key); err != nil {
		t.Fatal(err)
	}
	looks(5)
	expect("without its key", expires, "does not exist", 1)
	if got := s.Problem(); !strings.Contains(got, "does not exist") {
		t.Errorf("the problem is %q, want the reason why a restart would fail", got)
	}

	i.issue(Node, "node", now.Add(2*day), 200*day)
	looks(5)
	expect("not yet valid", expires, "not valid before", 1)
	s.Reload()
	expect("not yet valid, and asked for", expires, "not valid before", 1)
	clock = now.Add(2 * day)
	looks(5)
	expires = now.Add(202 * day)
	expect("valid now", expires, "loaded certificate", 1)
	if got := s.Problem(); got != "" {
		t.Errorf("the problem %q outlasts the invalid files", got)
	}
}

func TestRenewalKeepsMember(t *testing.T) {
	i := newIssuer(t)
	for _, want := range []Member{{Ledger: "payments", ID: 3}, {Ledger: "staging", ID: 1}} {
		if _, err := i.ca.Issue(Node, "node", []string{want.String()}, day, now, true); err != nil {
			t.Fatal(err)
		}
		s, err := NewServer(ServerOptions{Files: i.issue(Node, "node", now, day), Now: at(now)})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := memberInCert(s.used.Load().certificate.Leaf); got != want {
			t.Errorf("the renewed certificate names %v (%v), want %v", got, err, want)
		}
	}
}

// One warning is logged 30 days before expiry, 7 days before, and at expiry, and none for a new
// certificate.
func TestExpiryWarnings(t *testing.T) {
	i := newIssuer(t)
	var log bytes.Buffer
	clock := now
	s, err := NewServer(ServerOptions{Files: i.issue(Node, "node", now, 90*day), Now: func() time.Time { return clock },
		Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		after            time.Duration
		log, wantProblem string
	}{
		{59 * day, "", ""},
		{60 * day, "WARN msg=\"the certificate expires in 30 days\"", "in 30 days"},
		{61 * day, "", "in 29 days"},
		{83*day + time.Hour, "WARN msg=\"the certificate expires in 6 days\"", "in 6 days"},
		{89 * day, "", "in 24 hours"},
		{91 * day, "ERROR msg=\"the certificate expired on 2027-03-01T12:00:00Z", "clients reject it"},
		{92 * day, "", "clients reject it"},
	} {
		clock = now.Add(tc.after)
		s.pollFiles()
		if got := log.String(); (got == "") != (tc.log == "") || !strings.Contains(got, tc.log) {
			t.Errorf("after %v the log has %q, want %q", tc.after, got, tc.log)
		}
		if got := s.Problem(); (got == "") != (tc.wantProblem == "") || !strings.Contains(got, tc.wantProblem) {
			t.Errorf("after %v the problem is %q, want %q", tc.after, got, tc.wantProblem)
		}
		log.Reset()
	}
	i.issue(Node, "node", clock, 90*day)
	s.Reload()
	if s.Problem() != "" || strings.Contains(log.String(), "expires in") {
		t.Errorf("a new certificate: %q, %s", s.Problem(), log.String())
	}
}

// connectTLS connects to s and reads one byte. It returns the client's error.
func connectTLS(t *testing.T, s *Server, config *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		raw, err := l.Accept()
		if err != nil {
			return
		}
		defer raw.Close()
		_ = raw.SetDeadline(time.Now().Add(10 * time.Second))
		c := tls.Server(raw, s.Config())
		if c.Handshake() == nil {
			_, _ = c.Write([]byte{1})
		}
		_, _ = io.Copy(io.Discard, raw) // until the client has read everything
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.SetDeadline(time.Now().Add(10 * time.Second))
	c := tls.Client(raw, config)
	_, err = io.ReadFull(c, make([]byte, 1))
	_ = raw.Close()
	<-done
	return c.ConnectionState(), err
}

// With a client CA, only its certificates are accepted, and only configured TLS versions.
func TestClientAuthentication(t *testing.T) {
	i, other := newIssuer(t), newIssuer(t)
	clock := time.Now() // the client's handshake uses the real clock
	for _, x := range []*issuer{i, other} {
		x.issue(Client, "client", clock, day)
		x.issue(Node, "node", clock, day)
	}
	files := i.files("node")
	files.CA = i.files("ca").Cert
	strict, err := NewServer(ServerOptions{Files: files, Protocols: []string{"h2"}})
	if err != nil {
		t.Fatal(err)
	}
	files.CA = ""
	lax, err := NewServer(ServerOptions{Files: files, MinVersion: tls.VersionTLS12})
	if err != nil {
		t.Fatal(err)
	}
	client := func(from *issuer, name string, most uint16) *tls.Config {
		t.Helper()
		f := Files{CA: i.files("ca").Cert}
		if from != nil {
			own := from.files("client")
			f.Cert, f.Key = own.Cert, own.Key
		}
		config, err := ClientConfig(f)
		if err != nil {
			t.Fatal(err)
		}
		config.ServerName, config.MaxVersion, config.NextProtos = name, most, []string{"h2"}
		return config
	}
	for name, tc := range map[string]struct {
		server      *Server
		client      *tls.Config
		wantMessage string // empty if accepted
	}{
		"with a certificate":         {strict, client(i, "127.0.0.1", 0), ""},
		"without one":                {strict, client(nil, "127.0.0.1", 0), "certificate required"},
		"with another CA's":          {strict, client(other, "127.0.0.1", 0), "unknown certificate authority"},
		"over an old version":        {strict, client(i, "127.0.0.1", tls.VersionTLS12), "protocol version"},
		"over one that is set":       {lax, client(nil, "ledger.example.com", tls.VersionTLS12), ""},
		"under a name it has not":    {lax, client(nil, "example.com", 0), "not example.com"},
		"over the newest by default": {lax, client(nil, "127.0.0.1", 0), ""},
	} {
		state, err := connectTLS(t, tc.server, tc.client)
		if (err == nil) != (tc.wantMessage == "") || err != nil && !strings.Contains(err.Error(), tc.wantMessage) {
			t.Errorf("%s: %v, want %q", name, err, tc.wantMessage)
		}
		if tc.server == strict && err == nil && (state.Version != tls.VersionTLS13 || state.NegotiatedProtocol != "h2") {
			t.Errorf("%s: version %x, protocol %q", name, state.Version, state.NegotiatedProtocol)
		}
	}
}

// TestIssue checks issued files and names, and the rejection of invalid arguments.
func TestIssue(t *testing.T) {
	i := newIssuer(t)
	f := i.issue(Node, "node", now, 90*day)
	for _, name := range []string{f.Cert, f.Key, i.files("ca").Cert, i.files("ca").Key} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
	c, err := f.readAll()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := parseCertificates(Cert, f.Cert, c.cert)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(i.ca.cert)
	for _, host := range []string{"127.0.0.1", "ledger.example.com"} {
		if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: now}); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
	if _, err := i.ca.Issue(Node, "node", []string{"h"}, day, now, false); err == nil || !strings.Contains(err.Error(), "--overwrite") {
		t.Errorf("files that are there: %v", err)
	}
	if after, err := f.readAll(); err != nil || after.cert != c.cert || after.key != c.key {
		t.Errorf("a rejected command changed the files (%v)", err)
	}
	if expires, err := i.ca.Issue(Client, "long", nil, 9999*day, now, false); err != nil || !expires.Equal(i.ca.cert.NotAfter) {
		t.Errorf("one that outlives its CA expires at %v, %v", expires, err)
	}
	for _, host := range []string{"h:80", "0.0.0.0", "::", "a b", "", "https://h", "-h", "a..b", "*.*.h", "h*"} {
		if _, err := i.ca.Issue(Node, "wrong", []string{host}, day, now, false); err == nil {
			t.Errorf("host %q was accepted", host)
		}
	}
	for _, name := range []string{"", "ca", "a/b", "../a", ".a", "a-key", strings.Repeat("a", 65)} {
		if _, err := i.ca.Issue(Client, name, nil, day, now, false); err == nil {
			t.Errorf("name %q was accepted", name)
		}
	}
	if _, err := OpenAuthority(t.TempDir(), now); err == nil || !strings.Contains(err.Error(), "scribe certs ca") {
		t.Errorf("a directory without a CA: %v", err)
	}
}

// Clients would reject every certificate that a node's certificate has signed.
func TestLeafIsNoAuthority(t *testing.T) {
	i := newIssuer(t)
	leaf, ca := i.issue(Node, "n", now, day), i.files("ca")
	if err := errors.Join(os.Rename(leaf.Cert, ca.Cert), os.Rename(leaf.Key, ca.Key)); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenAuthority(i.dir, now); err == nil || !strings.Contains(err.Error(), "is not a CA certificate") {
		t.Errorf("got %v", err)
	}
}
