package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	// healthTimeout is shorter than the 5 s probe timeout in deploy/, so that the reason gets
	// printed.
	healthTimeout  = 3 * time.Second
	maxHealthBytes = 1 << 20
)

// runHealth implements the subcommand that queries the running node's health, for images without an
// HTTP client. It returns the exit code.
func runHealth(c config.Config, environ []string, stdout, stderr io.Writer) int {
	if _, port, _ := net.SplitHostPort(c.Network.ListenAddr); port == "0" {
		fmt.Fprintln(stderr, "scribe-node: network.listen_addr has port 0; pass the node's actual address with --listen")
		return exitConfiguration
	}

	check := func() (healthReport, error) { return queryHealth(c, environ) }
	if c.Mode == config.AwaitStoppable {
		wait := &quorumWait{query: check, lookUp: net.DefaultResolver.LookupHost, names: c.Discovery.DNS, stderr: stderr}
		check = wait.awaitStoppable
	}

	report, err := check()
	switch {
	case err != nil && c.Invalid != nil:
		fmt.Fprintln(stderr, "scribe-node:", c.Invalid)
		return exitConfiguration
	case err != nil:
		fmt.Fprintln(stderr, "scribe-node:", err)
		return exitFailed
	case c.Invalid != nil:
		fmt.Fprintln(stderr, "scribe-node: warning: the node could not be restarted:", c.Invalid)
	}
	if !report.passed && c.Mode != config.AwaitStoppable {
		fmt.Fprintln(stderr, "scribe-node:", report)
		return exitFailed
	}
	fmt.Fprintln(stdout, report)
	return 0
}

// queryHealth asks the node on its HTTP port, or on its probe socket if the port rejects the
// request. The health routes need no access key.
func queryHealth(c config.Config, environ []string) (healthReport, error) {
	addr := localAddr(c.Network.ListenAddr)
	path := cmp.Or(map[config.Mode]string{config.AskReady: "/readyz", config.AskLive: "/livez"}[c.Mode], "/health")
	url := "http://" + addr + path
	if c.TLS.On() {
		url = "https://" + addr + path
	}
	cert, key := cmp.Or(getenv(environ, "SCRIBE_CERT_FILE"), c.TLS.CertFile), cmp.Or(getenv(environ, "SCRIBE_KEY_FILE"), c.TLS.KeyFile)
	var wantsCert atomic.Bool
	report, err := fetchHealth(url, &http.Transport{TLSClientConfig: &tls.Config{
		// The address is local and the request carries no secret. Verification would fail for a
		// certificate that lacks this address or is being replaced, and would cause a healthy node
		// to be restarted.
		InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			wantsCert.Store(true)
			pair, err := certs.LoadKeyPair(cert, key)
			return &pair, err
		},
	}})
	netErr, isNetErr := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		return report, nil
	case errors.Is(err, syscall.ECONNREFUSED):
		return report, fmt.Errorf("nothing is listening on %s (network.listen_addr); if the node is running, give this "+
			"command the same --config, flags and variables", addr)
	case isNetErr && netErr.Timeout():
		return report, fmt.Errorf("%s did not respond within %s", url, healthTimeout)
	case wantsCert.Load():
		err = fmt.Errorf("%w; the node requires a client certificate from the CA in tls.client_ca_file: if %s is "+
			"not one, set SCRIBE_CERT_FILE and SCRIBE_KEY_FILE", err, cert)
	}
	dialSocket := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", probeSocketName(c.Network.ListenAddr))
	}
	if report, socketErr := fetchHealth("http://localhost"+path, &http.Transport{DialContext: dialSocket}); socketErr == nil {
		return report, nil
	}
	return report, err
}

// A healthReport is a node's response to a health route.
type healthReport struct {
	Status          any // a string, or the HTTP status in a problem document
	Role, Detail    string
	NodeID          uint64 `json:"node_id"`
	NeededForQuorum bool   `json:"needed_for_quorum"`

	passed     bool
	httpStatus string
}

// fetchHealth sends one request, bypassing proxies.
func fetchHealth(url string, transport *http.Transport) (r healthReport, err error) {
	transport.DisableKeepAlives = true
	if transport.DialContext == nil {
		transport.DialContext = dial.Dialer{}.DialContext
	}
	ctx, cancel := dial.WithTimeout(context.Background(), healthTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return r, err
	}
	client := http.Client{Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	r.passed, r.httpStatus = resp.StatusCode == http.StatusOK, resp.Status
	err = json.NewDecoder(io.LimitReader(resp.Body, maxHealthBytes)).Decode(&r)
	if err != nil || resp.StatusCode == http.StatusBadRequest || (r.passed && r.Status != "ok" && r.Status != "degraded") {
		return r, fmt.Errorf("%s returned %s, which is not a node's health report; give this command the node's "+
			"network.listen_addr and tls.cert_file", url, resp.Status)
	}
	return r, nil
}

// String summarizes the report in one line.
func (r healthReport) String() string {
	status, _ := r.Status.(string)
	line := cmp.Or(status, r.httpStatus)
	if r.NodeID != 0 {
		line += fmt.Sprintf(" (node %d, %s)", r.NodeID, r.Role)
	}
	if status != "ok" {
		line += ": " + cmp.Or(r.Detail, "run scribe doctor with an operator key for details")
	}
	return line
}

// getenv returns the value of a variable in environ, or "".
func getenv(environ []string, name string) string {
	for _, item := range environ {
		if value, ok := strings.CutPrefix(item, name+"="); ok {
			return value
		}
	}
	return ""
}
