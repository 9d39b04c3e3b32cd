package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// MemberTLS returns the variables that make a node present a certificate from dir to its peers.
func MemberTLS(dir, name, mode string) []string {
	return []string{"SCRIBE_CLUSTER_TLS=" + mode, "SCRIBE_CLUSTER_TLS_CA_FILE=" + filepath.Join(dir, "ca.pem"),
		"SCRIBE_CLUSTER_TLS_CERT_FILE=" + filepath.Join(dir, name+".pem"), "SCRIBE_CLUSTER_TLS_KEY_FILE=" + filepath.Join(dir, name+"-key.pem")}
}

// NewCA creates a CA with the CLI.
func NewCA(t testing.TB) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "certs")
	IssueCert(t, dir, "ca")
	return dir
}

func IssueCert(t testing.TB, dir string, args ...string) {
	t.Helper()
	if code, _, errs := Run(t, nil, "scribe", append(append([]string{"certs"}, args...), "--dir", dir, "--overwrite")...); code != 0 {
		t.Fatalf("scribe certs %v: exit status %d, %s", args, code, errs)
	}
}

// TLSOptions returns the options of a node that serves HTTPS with a certificate from dir.
func TLSOptions(dir, name string) Options {
	return Options{Args: []string{"--tls-cert-file", filepath.Join(dir, name+".pem"), "--tls-key-file", filepath.Join(dir, name+"-key.pem")}}
}

// StartTLS is like start for a node that serves HTTPS.
func StartTLS(t testing.TB, o Options) *Process {
	t.Helper()
	const line = "  API      https://"
	s := Launch(t, o)
	s.Addr = strings.TrimSuffix(strings.TrimPrefix(s.AwaitLine(line), line), "/")
	return s
}

// ClientTrusting returns a client that trusts the CA in dir. Unless keep is set, each request uses
// a new connection.
func ClientTrusting(t testing.TB, dir string, keep bool) *http.Client {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b)
	c := PlainClient()
	c.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: !keep, ForceAttemptHTTP2: keep}
	t.Cleanup(c.CloseIdleConnections)
	return c
}
