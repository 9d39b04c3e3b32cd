package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// reissuedCA returns the issuer's CA certificate with another expiry.
func (i *issuer) reissuedCA(left time.Duration) string {
	x := *i.ca.cert
	x.NotAfter = now.Add(left)
	der, err := x509.CreateCertificate(rand.Reader, &x, &x, i.ca.key.Public(), i.ca.key)
	if err != nil {
		i.t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestCAExpiry(t *testing.T) {
	own, other := newIssuer(t), newIssuer(t)
	f := own.issue(Node, "node", now, 365*day)
	f.CA = own.files("trusted").Cert
	leaf, lasting := readText(t, f.Cert), own.reissuedCA(900*day)
	named := `the certificate of CA "test" in ` + f.CA
	for name, tc := range map[string]struct {
		chain, cas string
		left       time.Duration
		problem    string
		log        string // if it differs from problem
	}{
		"the issuer":            {cas: own.reissuedCA(day), left: day, problem: named + " expires in 24 hours"},
		"the issuer, expired":   {cas: own.reissuedCA(-day) + other.reissuedCA(900*day), left: -day, problem: named + " expired on"},
		"in the chain":          {chain: own.reissuedCA(9 * day), cas: lasting, left: 9 * day, problem: `CA "test" in ` + f.Cert + " expires in 9 days"},
		"the clients' CA":       {cas: other.reissuedCA(9 * day), left: 9 * day, problem: named + " expires in 9 days"},
		"the clients', expired": {cas: other.reissuedCA(-day), left: -day, problem: named + " expired on"},
		"renewed":               {cas: own.reissuedCA(day) + lasting, left: 365 * day},
		"replaced":              {cas: other.reissuedCA(9*day) + lasting, left: 9 * day, problem: "9 days; it did not issue this node's certificate, so remove it"},
		"replaced, expired":     {cas: other.reissuedCA(-day) + lasting, left: 365 * day, log: "WARN"},
	} {
		writeText(t, f.Cert, leaf+tc.chain)
		writeText(t, f.CA, tc.cas)
		var log bytes.Buffer
		s, err := NewServer(ServerOptions{Files: f, Now: at(now), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		s.pollFiles()
		if !s.Expires().Equal(now.Add(tc.left)) || s.HasExpired() != (tc.left < 0) ||
			!strings.Contains(s.Problem(), tc.problem) || (s.Problem() == "") != (tc.problem == "") {
			t.Errorf("%s: expires %v: %q", name, s.Expires(), s.Problem())
		}
		got := strings.ReplaceAll(log.String(), `\"`, `"`)
		if want := tc.problem + tc.log; !strings.Contains(got, want) || strings.Count(got, "\n") != min(len(want), 1) {
			t.Errorf("%s: the log has %q", name, got)
		}
	}
}
