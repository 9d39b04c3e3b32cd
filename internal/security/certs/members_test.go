package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"
)

// member returns node id with a CA-issued certificate for ledger.
func member(t *testing.T, from *issuer, ledger string, id uint64, plain bool) *Members {
	t.Helper()
	name := Member{ledger, id}.String()
	if _, err := from.ca.Issue(Node, "m", []string{"127.0.0.1", name}, day, time.Now(), true); err != nil {
		t.Fatal(err)
	}
	f := from.files("m")
	f.CA = from.files("ca").Cert
	m, err := NewMembers(MembersOptions{ServerOptions: ServerOptions{Files: f}, ID: id, Plain: plain})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// dialMember makes node 2 dial node 1; nil is a node without TLS. It reports whether the connection
// uses TLS.
func dialMember(t *testing.T, one, two *Members) (secure bool, err error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		var last error
		for {
			raw, err := l.Accept()
			if err != nil {
				done <- last
				return
			}
			last = serveOne(raw, one)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var conn net.Conn
	if two == nil {
		conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
	} else {
		conn, err = two.Dial(ctx, l.Addr().String())
	}
	if err == nil {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		tc, ok := conn.(*tls.Conn)
		if secure = ok; ok {
			err = two.Verify(1, tc.ConnectionState())
		}
		if err == nil {
			_, _ = io.WriteString(conn, "hello")
			_, err = io.ReadFull(conn, make([]byte, 5))
		}
		_ = conn.Close()
	}
	_ = l.Close()
	if there := <-done; err == nil {
		err = there
	}
	return secure, err
}

// serveOne acts as node 1. It echoes a hello and, without TLS, hangs up on anything else.
func serveOne(raw net.Conn, one *Members) error {
	defer raw.Close()
	_ = raw.SetDeadline(time.Now().Add(10 * time.Second))
	conn := raw
	if one != nil {
		var err error
		if conn, err = one.Secure(context.Background(), raw); err != nil {
			return err
		}
	}
	b := make([]byte, 5)
	if _, err := io.ReadFull(conn, b); err != nil || string(b) != "hello" {
		return err
	}
	if tc, ok := conn.(*tls.Conn); ok {
		if err := one.Verify(2, tc.ConnectionState()); err != nil {
			return err
		}
	}
	_, err := conn.Write(b)
	return err
}

// Members use TLS when both have it, "accept" members also talk to those without, and unknown peers
// are rejected.
func TestMemberTLSModes(t *testing.T) {
	i, other := newIssuer(t), newIssuer(t)
	of := func(from *issuer, ledger string, id uint64, plain bool) *Members {
		return member(t, from, ledger, id, plain)
	}
	for name, tc := range map[string]struct {
		one, two *Members
		secure   bool
		rejected bool
	}{
		"both require":                  {of(i, "a", 1, false), of(i, "a", 2, false), true, false},
		"both accept":                   {of(i, "a", 1, true), of(i, "a", 2, true), true, false},
		"accept dials require":          {of(i, "a", 1, false), of(i, "a", 2, true), true, false},
		"accept dials off":              {nil, of(i, "a", 2, true), false, false},
		"off dials accept":              {of(i, "a", 1, true), nil, false, false},
		"off dials require":             {of(i, "a", 1, false), nil, false, true},
		"require dials off":             {nil, of(i, "a", 2, false), false, true},
		"another ledger":                {of(i, "b", 1, false), of(i, "a", 2, false), false, true},
		"another node responds":         {of(i, "a", 3, false), of(i, "a", 2, false), true, true},
		"another node dials":            {of(i, "a", 1, false), of(i, "a", 3, false), true, true},
		"another CA":                    {of(other, "a", 1, false), of(i, "a", 2, false), false, true},
		"another CA, where both accept": {of(other, "a", 1, true), of(i, "a", 2, true), false, true},
	} {
		secure, err := dialMember(t, tc.one, tc.two)
		if (err != nil) != tc.rejected || secure != tc.secure {
			t.Errorf("%s: TLS %v, error %v", name, secure, err)
		}
	}
}

// A certificate is not used if it names no member, another node or, on reload, another ledger.
func TestMemberCertificates(t *testing.T) {
	i := newIssuer(t)
	m := member(t, i, "payments", 1, false)
	if _, err := NewMembers(MembersOptions{ServerOptions: m.opt, ID: 2}); err == nil || !strings.Contains(err.Error(), "is the certificate of node 1, and this is node 2") {
		t.Errorf("another node's: %v", err)
	}
	expires := m.Expires()
	for _, name := range []string{"scribe://orders/node/1", "scribe://payments/node/3", "h"} {
		if _, err := i.ca.Issue(Node, "m", []string{name}, 2*day, time.Now(), true); err != nil {
			t.Fatal(err)
		}
		if m.Reload(); !m.Expires().Equal(expires) {
			t.Errorf("a certificate for %s takes the place of that of node 1 of payments", name)
		}
	}
	if _, err := NewMembers(MembersOptions{ServerOptions: m.opt, ID: 1}); err == nil || !strings.Contains(err.Error(), "--node-id") {
		t.Errorf("one that names no member: %v", err)
	}
	for _, name := range []string{"scribe://a/node/0", "scribe://a/node/x", "scribe://a/node/01", "scribe:///node/1", "scribe://A/node/1",
		"scribe://a/node/1?x", "scribe://u@a/node/1", "scribe://a:1/node/1", "scribe://a/1"} {
		if _, err := i.ca.Issue(Node, "wrong", []string{name}, day, time.Now(), true); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

// A process that exits during the handshake is not reported as lacking TLS.
func TestKilledPeerIsNoRefusal(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		if conn, err := l.Accept(); err == nil {
			_, _ = conn.Read(make([]byte, 1))
			l.Close()
			conn.Close()
		}
	}()
	if _, err := member(t, newIssuer(t), "a", 1, false).Dial(t.Context(), l.Addr().String()); err == nil || errors.As(err, new(*Refusal)) {
		t.Fatal(err)
	}
}

// Without certificates, anyone who guessed the comment could become a member.
func TestCommentIsNoSecret(t *testing.T) {
	const random = "#6f1c0e9a47d2b8355ac07e1d9b24f68a"
	for text, isRejected := range map[string]bool{random: false, "# This file is generated. Do not edit it.\n" + random: true} {
		if _, err := NewMembers(MembersOptions{Secret: text}); (err != nil) != isRejected {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestPeerMustNameOneMember(t *testing.T) {
	m := member(t, newIssuer(t), "payments", 1, false)
	naming := func(paths ...string) []*x509.Certificate {
		x := new(x509.Certificate)
		for _, path := range paths {
			x.URIs = append(x.URIs, &url.URL{Scheme: memberScheme, Host: "payments", Path: path})
		}
		return []*x509.Certificate{x}
	}
	if err := m.Verify(2, tls.ConnectionState{PeerCertificates: naming("/node/2")}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		chain []*x509.Certificate
		want  string
	}{
		"no certificate": {nil, "presented no certificate"},
		"two members":    {naming("/node/3", "/node/2"), "exactly one member"},
		"invalid URI":    {naming("/node/02"), "exactly one member"},
	} {
		if err := m.Verify(2, tls.ConnectionState{PeerCertificates: c.chain}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
