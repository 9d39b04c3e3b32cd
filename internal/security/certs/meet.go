package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"
)

// memberProtocol is named by ALPN where both sides show cards after the handshake. Programs that know none name no protocol: of them a
// certificate has to say who they are.
const memberProtocol = "scribe-member/1"

// Refusal is a connection that one of the two sides does not want.
type Refusal struct {
	Reason string
	ByPeer bool // the other side refuses us
}

func (r *Refusal) Error() string {
	if r.ByPeer {
		return "refused us: " + r.Reason
	}
	return r.Reason
}

// Refused is what a log says of it.
func (r *Refusal) Refused() (reason string, byPeer bool) { return r.Reason, r.ByPeer }

// HandshakeRecord is the first byte that a client of TLS sends (RFC 8446 §5.1).
const HandshakeRecord = 22

// plainAlert tells who speaks without TLS that it is spoken here: a fatal alert, unexpected_message (RFC 8446 §6).
var plainAlert = []byte{21, 3, 1, 0, 2, 2, 10}

// Secure does the handshake on a connection that was accepted, and finds out whether the other side is a member. Its deadline is the
// caller's.
func (m *Members) Secure(ctx context.Context, raw net.Conn) (net.Conn, error) {
	var first [1]byte
	if _, err := io.ReadFull(raw, first[:]); err != nil {
		return nil, err
	}
	conn := &peeked{Conn: raw, first: first[:]}
	if first[0] != HandshakeRecord {
		if m.plain {
			return conn, nil
		}
		if _, err := conn.Write(plainAlert); err == nil {
			part(conn)
		}
		return nil, &Refusal{Reason: "it speaks without TLS, which this node requires (cluster.tls)"}
	}
	used := m.used.Load()
	config := used.config.Clone() // for programs without cards: the handshake checks the certificate
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, memberProtocol) {
			return nil, nil
		}
		// The card says more than an alert can. CAs are not named: a node that has a certificate of none of them would show none.
		return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{memberProtocol}, Certificates: config.Certificates,
			ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true}, nil
	}
	secure := tls.Server(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		part(conn) // after an alert
		return nil, err
	}
	c := &meeting{m, used, accepts, secure, ""}
	if secure.ConnectionState().NegotiatedProtocol == "" {
		return secure, c.judge(nil)
	}
	return secure, c.accept()
}

// connectTimeout bounds the wait for a machine to answer at all; ctx bounds the handshake with it.
const connectTimeout = time.Second

// Dial connects to a member at an address, whose host is checked as it is written there.
func (m *Members) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return m.dial(ctx, addr, true)
}

// DialAny is Dial for an address that was only suggested, such as that of an A record. Whoever answers proves to be of this ledger
// as with Dial, but its certificate need not have the host.
func (m *Members) DialAny(ctx context.Context, addr string) (net.Conn, error) {
	return m.dial(ctx, addr, false)
}

var errHungUp = errors.New("it hangs up in the handshake")

// dial tries twice where the other side hangs up: a process that is ending does that once, and one without TLS every time.
func (m *Members) dial(ctx context.Context, addr string, checkHost bool) (net.Conn, error) {
	for range 2 {
		if conn, err := m.dialOnce(ctx, addr, checkHost); !errors.Is(err, errHungUp) {
			return conn, err
		}
	}
	return nil, &Refusal{Reason: "it hangs up on TLS, which this node requires (cluster.tls), or it is going down, or is down behind a proxy"}
}

func (m *Members) dialOnce(ctx context.Context, addr string, checkHost bool) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	d := net.Dialer{Timeout: connectTimeout}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &meeting{m: m, used: m.used.Load(), self: dials}
	if checkHost {
		c.host = host
	}
	name := host
	if m.name != "" {
		name = m.name
	}
	asked := false // for our certificate, as every member does
	// The check of the certificate is ours, since the name depends on what it says. Who has no card is told the result by an alert.
	c.conn = tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS13, ServerName: name, NextProtos: []string{memberProtocol},
		InsecureSkipVerify: true, //nolint:gosec // judge verifies
		VerifyConnection: func(state tls.ConnectionState) error {
			if state.NegotiatedProtocol == "" {
				return refusal(c.certificate(&state))
			}
			return nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			asked = true
			return &c.used.certificate, nil
		}})
	err = c.conn.HandshakeContext(ctx)
	switch {
	case err != nil:
		_ = conn.Close() // the error that counts is err
		// A member without TLS hangs up on the first record. One that has it says what is wrong.
		hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		if hungUp && m.plain && ctx.Err() == nil {
			return d.DialContext(ctx, "tcp", addr)
		}
		if hungUp {
			return nil, errHungUp
		}
	case !asked:
		err = &Refusal{Reason: "it asks for no certificate, which members do (cluster.tls_ca_file)"}
	case c.conn.ConnectionState().NegotiatedProtocol == "":
		err = c.judge(nil)
	default:
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		if err = c.dial(); !stop() {
			err = ctx.Err()
		}
	}
	if err != nil {
		_ = conn.Close() // the error that counts is err
		return nil, fmt.Errorf("TLS: %w", err)
	}
	return c.conn, nil
}

// refusal is an error for a problem, and none for "".
func refusal(problem string) error {
	if problem == "" {
		return nil
	}
	return &Refusal{Reason: problem}
}

// meeting is a connection between two nodes that do not know yet whether both are members.
type meeting struct {
	m    *Members
	used *served
	self side
	conn *tls.Conn
	host string // where it was dialled; empty on the side that accepts, and for DialAny
}

// dial shows a card first, and only to who has a good certificate. The other side answers with its own, or with a refusal.
func (c *meeting) dial() error {
	state := c.conn.ConnectionState()
	if problem := c.certificate(&state); problem != "" {
		return c.refuse(problem)
	}
	mine, err := prove(c.used.secrets, dials, &state)
	if err != nil {
		return err
	}
	sent := card{proofs: mine}.write(c.conn)
	theirs, err := c.read()
	if err = errors.Join(err, sent); err != nil {
		return err
	}
	return c.conclude(theirs)
}

func (c *meeting) accept() error {
	theirs, err := c.read()
	if err != nil {
		return err
	}
	if err := c.judge(theirs.proofs); err != nil {
		return c.refuse(err.Error())
	}
	state := c.conn.ConnectionState()
	mine, err := prove(c.used.secrets, accepts, &state)
	if err != nil {
		return err
	}
	if err := (card{proofs: mine}).write(c.conn); err != nil {
		return err
	}
	_, err = c.read() // whether it is content with ours
	return err
}

// conclude is the last word, of the side that dialled.
func (c *meeting) conclude(theirs card) error {
	if err := c.judge(theirs.proofs); err != nil {
		return c.refuse(err.Error())
	}
	return card{}.write(c.conn)
}

// read returns a card, or the refusal on it. An error before it may be the alert of a handshake that failed on the other side.
func (c *meeting) read() (card, error) {
	got, err := readCard(c.conn)
	if err == nil && got.reason != "" {
		err = &Refusal{Reason: got.reason, ByPeer: true}
	}
	return got, err
}

// refuse tells the other side why.
func (c *meeting) refuse(problem string) error {
	if (card{reason: problem}).write(c.conn) == nil {
		part(c.conn)
	}
	return &Refusal{Reason: problem}
}

// linger is how long a refused node has to read why.
const linger = 250 * time.Millisecond

// part waits until the other side has read what it was told, and has hung up: what it still sends would reset the connection, and take
// the reason with it.
func part(conn interface {
	net.Conn
	CloseWrite() error
}) {
	if conn.SetReadDeadline(time.Now().Add(linger)) == nil && conn.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, conn, 4<<10)
	}
}

// judge says why the other side is no member, if so: by its certificate and by its proofs, of which older programs have none.
func (c *meeting) judge(proofs []proof) error {
	state := c.conn.ConnectionState()
	if problem := c.certificate(&state); problem != "" {
		return &Refusal{Reason: problem}
	}
	expected, err := prove(c.used.secrets, c.self.other(), &state)
	if err != nil {
		return err
	}
	us, we := named(c.used.certificate.Leaf)
	them, they := named(state.PeerCertificates[0])
	switch {
	case common(expected, proofs):
	case len(expected) > 0 && len(proofs) > 0:
		return &Refusal{Reason: "the two nodes have no secret in common (cluster.secret_file)"}
	case we == nil && they == nil && us.Ledger != them.Ledger:
		return &Refusal{Reason: fmt.Sprintf("certificate of %s: it names node %d of ledger %s, and the other one is of ledger %s", c.self.other(), them.ID,
			them.Ledger, us.Ledger)}
	case we == nil && they == nil: // Verify compares the ids
	default:
		without := c.self
		if len(proofs) == 0 {
			without = c.self.other()
		}
		return &Refusal{Reason: string(without) + " proves no secret of the ledger (cluster.secret_file), and not both certificates " +
			"name a member"}
	}
	return nil
}

// certificate says what is wrong with the one of the other side, if anything.
func (c *meeting) certificate(state *tls.ConnectionState) (problem string) {
	if len(state.PeerCertificates) == 0 {
		return string(c.self.other()) + " shows no certificate"
	}
	if c.m.SecretAlone() {
		return "" // ours names no member, so judge insists on a proof
	}
	leaf, now := state.PeerCertificates[0], c.m.opt.Now()
	// A member dials and is dialled: its certificate is one for servers, whatever else it is for.
	opt := x509.VerifyOptions{Roots: c.used.cas, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, x := range state.PeerCertificates[1:] {
		opt.Intermediates.AddCert(x)
	}
	_, err := leaf.Verify(opt)
	if err == nil {
		err = c.named(leaf)
	}
	if err == nil {
		return ""
	}
	text := err.Error()
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		text = "it expired on " + moment(invalid.Cert.NotAfter)
		if now.Before(invalid.Cert.NotBefore) { // the time now would make each line another one
			text = "it is not valid before " + moment(invalid.Cert.NotBefore) + "; are the clocks right?"
		}
	}
	return fmt.Sprintf("certificate of %s: %s", c.self.other(), text)
}

// named checks the name in a certificate: the one that is set, else the host that was dialled. One that names a member may have the
// host although a name is set, so that a cluster changes its certificates node by node.
func (c *meeting) named(leaf *x509.Certificate) error {
	_, err := named(leaf)
	if c.m.name != "" && err != nil {
		return leaf.VerifyHostname(c.m.name)
	}
	if c.host == "" || c.m.name != "" && leaf.VerifyHostname(c.m.name) == nil {
		return nil
	}
	return leaf.VerifyHostname(c.host)
}

// peeked is a connection whose first byte was read already. One goroutine reads from it.
type peeked struct {
	net.Conn
	first []byte
}

func (p *peeked) Read(b []byte) (int, error) {
	if len(p.first) == 0 || len(b) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.first)
	p.first = p.first[n:]
	return n, nil
}

// CloseWrite lets the other side read what it was told last.
func (p *peeked) CloseWrite() error {
	if half, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
