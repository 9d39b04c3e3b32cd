package main

import (
	"cmp"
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
	host, port, _ := net.SplitHostPort(c.Network.ListenAddr) // validated by package config
	if port == "0" {
		fmt.Fprintln(stderr, "scribe-node: network.listen_addr has port 0; pass the node's actual address with --listen")
		return exitConfiguration
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1" // Go's listeners on [::] also accept IPv4
	}
	line, err := queryHealth(c, net.JoinHostPort(host, port), environ)
	if err != nil {
		fmt.Fprintln(stderr, "scribe-node:", err)
		return exitFailed
	}
	fmt.Fprintln(stdout, line)
	return 0
}

// queryHealth sends one request, bypassing proxies. The three health routes need no access key.
func queryHealth(c config.Config, addr string, environ []string) (string, error) {
	scheme := "http://"
	if c.TLS.On() {
		scheme = "https://"
	}
	url := scheme + addr + map[config.Mode]string{config.AskHealth: "/health", config.AskReady: "/readyz", config.AskLive: "/livez"}[c.Mode]
	cert, key := cmp.Or(getenv(environ, "SCRIBE_CERT_FILE"), c.TLS.CertFile), cmp.Or(getenv(environ, "SCRIBE_KEY_FILE"), c.TLS.KeyFile)
	var wantsCert atomic.Bool
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		// The address is local and the request carries no secret. Verification would fail for a
		// certificate that lacks this address or is being replaced, and would cause a healthy node
		// to be restarted.
		InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			wantsCert.Store(true)
			pair, err := certs.LoadKeyPair(cert, key)
			return &pair, err
		},
	}}
	asker := http.Client{Transport: transport, Timeout: healthTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := asker.Get(url)
	var netErr net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "", fmt.Errorf("nothing is listening on %s (network.listen_addr); if the node is running, give this "+
			"command the same --config, flags and variables", addr)
	case errors.As(err, &netErr) && netErr.Timeout():
		return "", fmt.Errorf("%s did not respond within %s", url, healthTimeout)
	case err != nil && wantsCert.Load():
		return "", fmt.Errorf("%w; the node requires a client certificate from the CA in tls.client_ca_file: if %s is "+
			"not one, set SCRIBE_CERT_FILE and SCRIBE_KEY_FILE", err, cert)
	case err != nil:
		return "", err
	}
	defer answer.Body.Close()
	return healthLine(url, answer)
}

// healthLine summarizes a response in one line. Unless the status is 200, it returns the line as an
// error.
func healthLine(url string, answer *http.Response) (string, error) {
	var body struct {
		Status       any // a string, or the HTTP status in a problem document
		Role, Detail string
		NodeID       uint64 `json:"node_id"`
	}
	good := answer.StatusCode == http.StatusOK
	err := json.NewDecoder(io.LimitReader(answer.Body, maxHealthBytes)).Decode(&body)
	status, _ := body.Status.(string)
	if err != nil || good && status != "ok" && status != "degraded" {
		return "", fmt.Errorf("%s returned %s, which is not a node's health report; give this command the node's "+
			"network.listen_addr and tls.cert_file", url, answer.Status)
	}
	line := cmp.Or(status, answer.Status)
	if body.NodeID != 0 {
		line += fmt.Sprintf(" (node %d, %s)", body.NodeID, body.Role)
	}
	if status != "ok" {
		line += ": " + cmp.Or(body.Detail, "run scribe doctor with an operator key for details")
	}
	if !good {
		return "", errors.New(line)
	}
	return line, nil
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
