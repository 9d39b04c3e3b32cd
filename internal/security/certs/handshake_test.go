package certs

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	secretA = "3f1c5f0c9c1e4f7b8a55d0a4c2b7e6d1"
	secretB = "a90d7b6e5c4f3a2b1c0d9e8f7a6b5c4d"
)

// corporateCert issues a certificate as a corporate CA would: server use only, with DNS names, and
// naming no member unless x has a URI.
func (i *issuer) corporateCert(file string, x x509.Certificate) Files {
	i.t.Helper()
	x.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if x.NotAfter.IsZero() {
		x.NotBefore, x.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		i.t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x, i.ca.cert, key.Public(), i.ca.key)
	if err != nil {
		i.t.Fatal(err)
	}
	if err := writeKeyPair(i.dir, file, der, key, true); err != nil {
		i.t.Fatal(err)
	}
	f := i.files(file)
	f.CA = i.files("ca").Cert
	return f
}

// secretFile writes a file with these lines and returns its path, or "" for no lines.
func (i *issuer) secretFile(name string, lines ...string) string {
	i.t.Helper()
	if len(lines) == 0 {
		return ""
	}
	name = filepath.Join(i.dir, name)
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		i.t.Fatal(err)
	}
	return name
}

func newMembers(t *testing.T, opt MembersOptions) *Members {
	t.Helper()
	m, err := NewMembers(opt)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// runHandshake makes one node dial another and returns each side's error.
func runHandshake(t *testing.T, dial func(context.Context, string) (net.Conn, error), accept func(context.Context, net.Conn) (net.Conn, error),
) (dialled, accepted error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	there := make(chan error, 1)
	go func() {
		raw, err := l.Accept()
		if err != nil {
			there <- err
			return
		}
		defer raw.Close()
		_ = raw.SetDeadline(time.Now().Add(20 * time.Second))
		conn, err := accept(ctx, raw)
		if err == nil {
			_, err = io.CopyN(conn, conn, 5)
		}
		there <- err
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	conn, err := dial(ctx, "localhost:"+port)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		_, _ = io.WriteString(conn, "hello")
		_, err = io.ReadFull(conn, make([]byte, 5))
	}
	return err, <-there
}

// oldMembers is a node whose binary predates auth frames.
type oldMembers struct{ *Members }

func (o oldMembers) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	used := o.used.Load()
	d := tls.Dialer{Config: &tls.Config{ServerName: host, RootCAs: used.cas, Certificates: used.config.Certificates}}
	return d.DialContext(ctx, "tcp", addr)
}

func (o oldMembers) Secure(ctx context.Context, conn net.Conn) (net.Conn, error) {
	c := tls.Server(conn, o.Config())
	return c, c.HandshakeContext(ctx)
}

// A member is authenticated by its certificate or by a secret. Both sides report the cause of every
// rejection.
func TestMemberAuthentication(t *testing.T) {
	i, other := newIssuer(t), newIssuer(t)
	one, two := i.secretFile("one", secretA), i.secretFile("two", secretB, "", secretA)
	foreign := i.secretFile("foreign", secretB)
	member := func(id uint64, files Files, secret, name string) *Members {
		files.Secret = secret
		return newMembers(t, MembersOptions{ServerOptions: ServerOptions{Files: files}, ID: id, Name: name})
	}
	common := i.corporateCert("common", x509.Certificate{DNSNames: []string{"*.ledger.test", "ledger.test"}})
	local := i.corporateCert("local", x509.Certificate{DNSNames: []string{"localhost"}})
	address := i.corporateCert("address", x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	elsewhere := other.corporateCert("common", x509.Certificate{DNSNames: []string{"ledger.test"}})
	elsewhere.CA = common.CA
	uri := func(s string) []*url.URL { u, _ := url.Parse(s); return []*url.URL{u} }
	names := func(id string) Files {
		return i.corporateCert("named"+id, x509.Certificate{DNSNames: []string{"localhost"}, URIs: uri("scribe://payments/node/" + id)})
	}
	if _, err := i.ca.Issue(Node, "full", []string{"localhost", "scribe://payments/node/2"}, day, time.Now(), true); err != nil {
		t.Fatal(err)
	}
	full := i.files("full") // with the client usage that older binaries require
	full.CA = common.CA
	const needs = "proves no secret of the ledger (cluster.secret_file)"
	for name, tc := range map[string]struct {
		accepts, dials *Members
		wantErr        string // expected on both sides; empty if accepted
	}{
		"a common name":                  {member(1, common, one, "ledger.test"), member(2, common, one, "ledger.test"), ""},
		"a common wildcard":              {member(1, common, one, "a.ledger.test"), member(2, common, one, "*.ledger.test"), ""},
		"the name in the list":           {member(1, local, one, ""), member(2, local, one, ""), ""},
		"a secret that is replaced":      {member(1, common, two, "ledger.test"), member(2, common, one, "ledger.test"), ""},
		"the address behind the name":    {member(1, address, one, ""), member(2, local, one, ""), "certificate of the node that was dialled: x509"},
		"another secret":                 {member(1, common, foreign, "ledger.test"), member(2, common, one, "ledger.test"), "no secret in common"},
		"another secret, and names":      {member(1, names("1"), foreign, ""), member(2, names("2"), one, ""), "no secret in common"},
		"another name":                   {member(1, local, one, "localhost"), member(2, common, one, "localhost"), "certificate of the node that dials: x509: certificate is valid for *.ledger.test, ledger.test, not localhost"},
		"another CA":                     {member(1, common, one, "ledger.test"), member(2, elsewhere, one, "ledger.test"), "certificate of the node that dials: x509: certificate signed by unknown authority"},
		"another CA is dialled":          {member(1, elsewhere, one, "ledger.test"), member(2, common, one, "ledger.test"), "certificate of the node that was dialled: x509: certificate signed by unknown authority"},
		"both named, one with a secret":  {member(1, names("1"), one, "ledger.test"), member(2, names("2"), "", ""), ""},
		"named, and a common name":       {member(1, names("1"), one, "ledger.test"), member(2, common, one, "ledger.test"), ""},
		"a common name, and named":       {member(1, common, one, "ledger.test"), member(2, names("2"), one, "ledger.test"), ""},
		"named, without the secret":      {member(1, common, one, "ledger.test"), member(2, names("2"), "", "ledger.test"), "the node that dials " + needs},
		"named, dialled by a common one": {member(1, names("1"), "", "ledger.test"), member(2, common, one, "ledger.test"), "the node that was dialled " + needs},
	} {
		dialled, accepted := runHandshake(t, tc.dials.Dial, tc.accepts.Secure)
		for side, err := range map[string]error{"who dials": dialled, "who is dialled": accepted} {
			if (err != nil) != (tc.wantErr != "") || err != nil && (!strings.Contains(err.Error(), tc.wantErr) || strings.Contains(err.Error(), "\n")) {
				t.Errorf("%s: %s error = %v, want %q", name, side, err, tc.wantErr)
			}
		}
	}
	// A server that requests no client certificate is not a member, whatever it presents.
	indifferent := func(ctx context.Context, raw net.Conn) (net.Conn, error) {
		conn := tls.Server(raw, &tls.Config{Certificates: member(1, names("1"), one, "").used.Load().config.Certificates})
		return conn, conn.HandshakeContext(ctx)
	}
	if err, _ := runHandshake(t, member(2, names("2"), one, "").Dial, indifferent); err == nil || !strings.Contains(err.Error(), "did not request a client certificate") {
		t.Errorf("a server that asks for no certificate: %v", err)
	}
	// A binary without auth frames is rejected, although its certificate names a member.
	older, current := oldMembers{member(2, full, "", "")}, member(2, full, one, "")
	_, accepted := runHandshake(t, older.Dial, current.Secure)
	dialled, _ := runHandshake(t, current.Dial, older.Secure)
	for _, err := range []error{accepted, dialled} {
		if err == nil || !strings.Contains(err.Error(), noProtocolReason) {
			t.Errorf("with an older binary: %v", err)
		}
	}
}

// A peer with a valid certificate but no secret cannot authenticate by relaying or reflecting a
// proof.
func TestProofsBelongToTheirConnection(t *testing.T) {
	i := newIssuer(t)
	files := i.corporateCert("common", x509.Certificate{DNSNames: []string{"ledger.test"}})
	files.Secret = i.secretFile("one", secretA)
	m := newMembers(t, MembersOptions{ServerOptions: ServerOptions{Files: files}, ID: 1, Name: "ledger.test"})
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert, NextProtos: []string{memberProtocol},
		InsecureSkipVerify: true}

	dialled, _ := runHandshake(t, m.Dial, func(_ context.Context, raw net.Conn) (net.Conn, error) {
		from := tls.Server(raw, config)
		got, err := readAuthFrame(from)
		if err != nil || len(got.proofs) != 1 {
			return from, fmt.Errorf("%d proofs: %w", len(got.proofs), err)
		}
		_, passedOn := runHandshake(t, func(ctx context.Context, addr string) (net.Conn, error) {
			to, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", addr)
			if err != nil {
				return to, err
			}
			err = got.writeTo(to)
			return to, err
		}, m.Secure)
		if passedOn == nil || !strings.Contains(passedOn.Error(), "no secret in common") {
			t.Errorf("a proof that is passed on: %v", passedOn)
		}
		return from, got.writeTo(from)
	})
	if dialled == nil || !strings.Contains(dialled.Error(), "no secret in common") {
		t.Errorf("a proof that is sent back: %v", dialled)
	}
}

// An invalid secret file is reported in one line that does not reveal its contents.
func TestSecretFiles(t *testing.T) {
	i := newIssuer(t)
	files := i.corporateCert("common", x509.Certificate{DNSNames: []string{"ledger.test"}})
	open := i.secretFile("open", secretA)
	if err := os.Chmod(open, 0o644); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct{ file, wantErr string }{
		"none":     {"", "cluster.secret_file"},
		"absent":   {filepath.Join(i.dir, "absent"), "does not exist"},
		"empty":    {i.secretFile("empty", "", " "), "holds no secret; copy"},
		"short":    {i.secretFile("short", secretA[1:]), "holds a secret of 31 characters"},
		"too many": {i.secretFile("many", secretA, secretB, secretA, secretB, secretA), "more than 4"},
		"open":     {open, "is a secret that others can read or change (mode 0644)"},
	} {
		files.Secret = tc.file
		_, err := NewMembers(MembersOptions{ServerOptions: ServerOptions{Files: files}, ID: 1})
		if err == nil || !strings.Contains(err.Error(), tc.wantErr) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), secretA[1:]) {
			t.Errorf("%s: %v, which does not say %q", name, err, tc.wantErr)
		}
	}
}

// A member without a CA accepts any certificate, so the proof must decide on both sides.
func TestSecretAlone(t *testing.T) {
	ours := newMembers(t, MembersOptions{Secret: secretA})
	for name, c := range map[string]struct {
		other *Members
		meets bool
	}{
		"the same secret": {newMembers(t, MembersOptions{Secret: secretB + "\n" + secretA}), true},
		"another secret":  {newMembers(t, MembersOptions{Secret: secretB}), false},
	} {
		for _, pair := range [][2]*Members{{ours, c.other}, {c.other, ours}} {
			if dialled, accepted := runHandshake(t, pair[0].DialAny, pair[1].Secure); (dialled == nil) != c.meets || (accepted == nil) != c.meets {
				t.Errorf("%s: %v, %v", name, dialled, accepted)
			}
		}
	}
	without := newMembers(t, MembersOptions{Secret: secretB})
	without.used.Load().secrets = nil
	if _, accepted := runHandshake(t, without.Dial, ours.Secure); accepted == nil || !strings.Contains(accepted.Error(), "proves no secret") {
		t.Errorf("a node without a proof: %v", accepted)
	}
	plainTLS := func(ctx context.Context, addr string) (net.Conn, error) {
		return (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", addr)
	}
	if _, accepted := runHandshake(t, plainTLS, ours.Secure); accepted == nil {
		t.Error("a client without an auth frame was accepted")
	}
	if _, err := NewMembers(MembersOptions{Secret: "short"}); err == nil {
		t.Error("a short secret was accepted")
	}
}
