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

	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	// healthTimeout is below the 5 s that the files in deploy give a probe, so that the reason is printed.
	healthTimeout  = 3 * time.Second
	maxHealthBytes = 1 << 20
)

// health is the subcommand that asks the running node how it is, for images without an HTTP client. It returns the exit code.
func health(c config.Config, environ []string, stdout, stderr io.Writer) int {
	host, port, _ := net.SplitHostPort(c.Network.ListenAddr) // config has checked it
	if port == "0" {
		fmt.Fprintln(stderr, "scribe-node: network.listen_addr has port 0; give the address that the node took with --listen")
		return exitConfiguration
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1" // Go's listeners on [::] take IPv4 too
	}
	line, err := askHealth(c, net.JoinHostPort(host, port), environ)
	if err != nil {
		fmt.Fprintln(stderr, "scribe-node:", err)
		return exitFailed
	}
	fmt.Fprintln(stdout, line)
	return 0
}

// askHealth sends one request, past all proxies. It carries no key: the three routes take none.
func askHealth(c config.Config, addr string, environ []string) (string, error) {
	scheme := "http://"
	if c.TLS.On() {
		scheme = "https://"
	}
	url := scheme + addr + map[config.Mode]string{config.AskHealth: "/health", config.AskReady: "/readyz", config.AskLive: "/livez"}[c.Mode]
	cert, key := cmp.Or(getenv(environ, "SCRIBE_CERT_FILE"), c.TLS.CertFile), cmp.Or(getenv(environ, "SCRIBE_KEY_FILE"), c.TLS.KeyFile)
	var wantsCert atomic.Bool
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		// The address is this machine's and the request has no secret. A check would fail for a certificate that lacks this address,
		// or whose file is being replaced, and a node that serves would be restarted for it.
		InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			wantsCert.Store(true)
			pair, err := tls.LoadX509KeyPair(cert, key)
			return &pair, err
		},
	}}
	asker := http.Client{Transport: transport, Timeout: healthTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := asker.Get(url)
	var netErr net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "", fmt.Errorf("nothing listens on %s (network.listen_addr); if the node runs, give this command its --config, flags and variables", addr)
	case errors.As(err, &netErr) && netErr.Timeout():
		return "", fmt.Errorf("%s gave no answer within %s", url, healthTimeout)
	case err != nil && wantsCert.Load():
		return "", fmt.Errorf("%w; the node asks for a client's certificate of the CA in tls.client_ca_file: if %s is none, name one with "+
			"SCRIBE_CERT_FILE and SCRIBE_KEY_FILE", err, cert)
	case err != nil:
		return "", err
	}
	defer answer.Body.Close()
	return healthLine(url, answer)
}

// healthLine puts an answer into one line, which is the error unless the node has said 200.
func healthLine(url string, answer *http.Response) (string, error) {
	var body struct {
		Status       any // a word, or the number of a problem
		Role, Detail string
		NodeID       uint64 `json:"node_id"`
	}
	good := answer.StatusCode == http.StatusOK
	err := json.NewDecoder(io.LimitReader(answer.Body, maxHealthBytes)).Decode(&body)
	status, _ := body.Status.(string)
	if err != nil || good && status != "ok" && status != "degraded" {
		return "", fmt.Errorf("%s answers %s, without a node's health; give this command the node's network.listen_addr and tls.cert_file", url, answer.Status)
	}
	line := cmp.Or(status, answer.Status)
	if body.NodeID != 0 {
		line += fmt.Sprintf(" (node %d, %s)", body.NodeID, body.Role)
	}
	if status != "ok" {
		line += ": " + cmp.Or(body.Detail, "scribe doctor with an operator's key tells more")
	}
	if !good {
		return "", errors.New(line)
	}
	return line, nil
}

// getenv is the value of a variable in environ; empty for none.
func getenv(environ []string, name string) string {
	for _, item := range environ {
		if value, ok := strings.CutPrefix(item, name+"="); ok {
			return value
		}
	}
	return ""
}
