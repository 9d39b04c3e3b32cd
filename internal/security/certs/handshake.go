package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// memberProtocol is the ALPN protocol under which both sides exchange auth frames after the TLS
// handshake.
const memberProtocol = "scribe-member/1"

const noProtocolReason = "the peer does not negotiate " + memberProtocol + ", so it is no member, or its release is too old; " +
	"upgrade every member to 0.9.0 first, or stop all members and start them under this release"

// A Refusal reports that one side rejected a connection.
type Refusal struct {
	Reason string
	ByPeer bool // the peer rejected this node
}

func (r *Refusal) Error() string {
	if r.ByPeer {
		return "rejected this node: " + r.Reason
	}
	return r.Reason
}

// Refused returns the reason and direction, for logging.
func (r *Refusal) Refused() (reason string, byPeer bool) { return r.Reason, r.ByPeer }

// HandshakeRecord is the first byte that a TLS client sends (RFC 8446 §5.1).
const HandshakeRecord = 22

// plainAlert signals to a plaintext peer that TLS is required: a fatal unexpected_message alert
// (RFC 8446 §6).
var plainAlert = []byte{21, 3, 1, 0, 2, 2, 10}

// Secure performs the handshake on an accepted connection and authenticates the peer as a member.
// The caller sets the deadline.
func (m *Members) Secure(ctx context.Context, raw net.Conn) (net.Conn, error) {
	var first [1]byte
	if _, err := io.ReadFull(raw, first[:]); err != nil {
		return nil, err
	}
	conn := &peekedConn{Conn: raw, first: first[:]}
	if first[0] != HandshakeRecord {
		if m.plain {
			return conn, nil
		}
		if _, err := conn.Write(plainAlert); err == nil {
			lingerClose(conn)
		}
		return nil, &Refusal{Reason: "it does not use TLS, which this node requires (cluster.tls)"}
	}
	used := m.used.Load()
	// The certificate is verified later, because an auth frame can explain a rejection better than a
	// TLS alert. No CAs are listed. With a list, a node whose certificate is from another CA would send
	// no certificate.
	config := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{memberProtocol}, Certificates: used.config.Certificates,
		ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true}
	secure := tls.Server(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		lingerClose(conn) // after an alert
		return nil, err
	}
	if secure.ConnectionState().NegotiatedProtocol == "" {
		return nil, &Refusal{Reason: noProtocolReason}
	}
	c := &handshake{m, used, accepts, secure, ""}
	return secure, c.runAcceptor()
}

// connectTimeout limits the TCP connect, excluding the name lookup. ctx limits the handshake.
const connectTimeout = time.Second

// Dial connects to a member and verifies its certificate against the host in addr.
func (m *Members) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return m.dialWithRetry(ctx, addr, true)
}

// DialAny is like Dial for a suggested address, such as one from an A record. The peer must prove
// that it belongs to this ledger, but its certificate need not name the host.
func (m *Members) DialAny(ctx context.Context, addr string) (net.Conn, error) {
	return m.dialWithRetry(ctx, addr, false)
}

var errHungUp = errors.New("the peer closed the connection during the handshake")

// dialWithRetry dials again, once, if the peer hangs up. This distinguishes a stopping process,
// which hangs up only once, from a peer without TLS, which always hangs up.
func (m *Members) dialWithRetry(ctx context.Context, addr string, checkHost bool) (net.Conn, error) {
	for range 2 {
		if conn, err := m.dialOnce(ctx, addr, checkHost); !errors.Is(err, errHungUp) {
			return conn, err
		}
	}
	return nil, &Refusal{Reason: "the peer closes TLS connections, but this node requires TLS (cluster.tls); " +
		"it may also be stopping, or down behind a proxy"}
}

// dialOnce connects to a member and authenticates it. checkHost is false for an address whose host
// the certificate need not name (see DialAny). If the peer hangs up during the TLS handshake,
// dialOnce returns a plain connection where that is allowed, and errHungUp otherwise.
func (m *Members) dialOnce(ctx context.Context, addr string, checkHost bool) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	d := dial.Dialer{Timeout: connectTimeout}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if m.wrap != nil {
		conn = m.wrap(conn)
	}

	c := &handshake{m: m, used: m.used.Load(), self: dials}
	if checkHost {
		c.host = host
	}
	name := host
	if m.name != "" {
		name = m.name
	}

	asked := false // whether the peer requested our certificate, as every member does
	// verifyCertificate replaces the verification of crypto/tls, because the expected name depends
	// on the certificate's content. runDialer calls it after the handshake, and reports a rejection in
	// an auth frame.
	c.conn = tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS13, ServerName: name, NextProtos: []string{memberProtocol},
		InsecureSkipVerify: true, // see verifyCertificate
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			asked = true
			return &c.used.certificate, nil
		}})

	err = c.conn.HandshakeContext(ctx)
	switch {
	case err != nil:
		_ = conn.Close() // err takes precedence
		// A member without TLS hangs up on the first record, whereas a member with TLS reports why
		// a handshake fails. Only a hang-up therefore leads to a plaintext connection, and only if
		// MembersOptions.Plain allows it.
		hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		if hungUp && m.plain && ctx.Err() == nil {
			return d.DialContext(ctx, "tcp", addr)
		}
		if hungUp {
			return nil, errHungUp
		}
	case !asked:
		err = &Refusal{Reason: "the peer did not request a client certificate, so it is not a member (cluster.tls_ca_file)"}
	case c.conn.ConnectionState().NegotiatedProtocol == "":
		err = &Refusal{Reason: noProtocolReason}
	default:
		// The exchange of auth frames takes no context, so a cancellation closes the connection.
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		err = c.runDialer()
		if !stop() {
			err = ctx.Err()
		}
	}
	if err != nil {
		_ = conn.Close() // err takes precedence
		return nil, fmt.Errorf("TLS: %w", err)
	}
	return c.conn, nil
}

// A handshake authenticates the two nodes of a connection to each other.
type handshake struct {
	m    *Members
	used *activeConfig
	self side
	conn *tls.Conn
	host string // the dialed host; empty when accepting and for DialAny
}

// runDialer sends the first frame, but only to a peer with a valid certificate. The peer responds
// with its proofs or a rejection.
func (c *handshake) runDialer() error {
	state := c.conn.ConnectionState()
	if problem := c.verifyCertificate(&state); problem != "" {
		return c.rejectPeer(problem)
	}
	mine, err := makeProofs(c.used.secrets, dials, &state)
	if err != nil {
		return err
	}
	sent := authFrame{proofs: mine}.writeTo(c.conn)
	theirs, err := c.readFrame()
	if err = errors.Join(err, sent); err != nil {
		return err
	}
	return c.sendVerdict(theirs)
}

func (c *handshake) runAcceptor() error {
	theirs, err := c.readFrame()
	if err != nil {
		return err
	}
	if err := c.authenticatePeer(theirs.proofs); err != nil {
		return c.rejectPeer(err.Error())
	}
	state := c.conn.ConnectionState()
	mine, err := makeProofs(c.used.secrets, accepts, &state)
	if err != nil {
		return err
	}
	if err := (authFrame{proofs: mine}).writeTo(c.conn); err != nil {
		return err
	}
	_, err = c.readFrame() // learn whether the peer accepted our proofs
	return err
}

// sendVerdict sends the dialer's final frame.
func (c *handshake) sendVerdict(theirs authFrame) error {
	if err := c.authenticatePeer(theirs.proofs); err != nil {
		return c.rejectPeer(err.Error())
	}
	return authFrame{}.writeTo(c.conn)
}

// readFrame returns the peer's frame, or its rejection as an error. A read error may be the alert
// of a handshake that failed on the peer.
func (c *handshake) readFrame() (authFrame, error) {
	got, err := readAuthFrame(c.conn)
	if err != nil {
		return got, err
	}
	if got.reason != "" {
		return got, &Refusal{Reason: got.reason, ByPeer: true}
	}
	return got, nil
}

// rejectPeer sends the peer the reason for rejecting it.
func (c *handshake) rejectPeer(problem string) error {
	if (authFrame{reason: problem}).writeTo(c.conn) == nil {
		lingerClose(c.conn)
	}
	return &Refusal{Reason: problem}
}

// linger is how long a rejected peer has to read the reason.
const linger = 250 * time.Millisecond

// lingerClose waits until the peer has read the last message and hung up. Otherwise data still in
// flight would reset the connection and discard the reason.
func lingerClose(conn interface {
	net.Conn
	CloseWrite() error
}) {
	if conn.SetReadDeadline(time.Now().Add(linger)) == nil && conn.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, conn, 4<<10)
	}
}

// authenticatePeer checks the peer's certificate and proofs, and returns an error if it is not a
// member.
func (c *handshake) authenticatePeer(proofs []proof) error {
	state := c.conn.ConnectionState()
	if problem := c.verifyCertificate(&state); problem != "" {
		return &Refusal{Reason: problem}
	}
	expected, err := makeProofs(c.used.secrets, c.self.other(), &state)
	if err != nil {
		return err
	}
	us, we := memberInCert(c.used.certificate.Leaf)
	them, they := memberInCert(state.PeerCertificates[0])
	switch {
	case hasCommonProof(expected, proofs):
	case len(expected) > 0 && len(proofs) > 0:
		return &Refusal{Reason: "the two nodes have no secret in common (cluster.secret_file)"}
	case we == nil && they == nil && us.Ledger != them.Ledger:
		return &Refusal{Reason: fmt.Sprintf("certificate of %s: it names node %d of ledger %s, but the other node belongs to ledger %s", c.self.other(), them.ID,
			them.Ledger, us.Ledger)}
	case we == nil && they == nil: // Verify compares the IDs
	default:
		without := c.self
		if len(proofs) == 0 {
			without = c.self.other()
		}
		return &Refusal{Reason: string(without) + " proves no secret of the ledger (cluster.secret_file), and at least one certificate " +
			"does not name a member"}
	}
	return nil
}

// verifyCertificate describes the problem with the peer's certificate, or returns "".
func (c *handshake) verifyCertificate(state *tls.ConnectionState) (problem string) {
	if len(state.PeerCertificates) == 0 {
		return string(c.self.other()) + " presented no certificate"
	}
	if c.m.SecretAlone() {
		return "" // ours names no member, so authenticatePeer requires a proof
	}
	leaf, now := state.PeerCertificates[0], c.m.opt.Now()
	// A member both dials and accepts, so its certificate must permit server use.
	opt := x509.VerifyOptions{Roots: c.used.cas, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, x := range state.PeerCertificates[1:] {
		opt.Intermediates.AddCert(x)
	}
	_, err := leaf.Verify(opt)
	if err == nil {
		err = c.verifyName(leaf)
	}
	if err == nil {
		return ""
	}
	text := err.Error()
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		text = "it expired on " + formatTime(invalid.Cert.NotAfter)
		// omit the current time, so that repeated messages are identical
		if now.Before(invalid.Cert.NotBefore) {
			text = "it is not valid before " + formatTime(invalid.Cert.NotBefore) + "; check the clocks"
		}
	}
	return fmt.Sprintf("certificate of %s: %s", c.self.other(), text)
}

// verifyName checks a certificate against the configured name, or otherwise the dialed host. A
// certificate that names a member may match the host even if a name is configured, so that a
// cluster can change certificates node by node.
func (c *handshake) verifyName(leaf *x509.Certificate) error {
	_, err := memberInCert(leaf)
	if c.m.name != "" && err != nil {
		return leaf.VerifyHostname(c.m.name)
	}
	if c.host == "" || (c.m.name != "" && leaf.VerifyHostname(c.m.name) == nil) {
		return nil
	}
	return leaf.VerifyHostname(c.host)
}

// peekedConn is a connection whose first byte was already read. Only one goroutine may read from
// it.
type peekedConn struct {
	net.Conn
	first []byte
}

func (p *peekedConn) Read(b []byte) (int, error) {
	if len(p.first) == 0 || len(b) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.first)
	p.first = p.first[n:]
	return n, nil
}

// CloseWrite half-closes the connection, so that the peer can read the last message.
func (p *peekedConn) CloseWrite() error {
	if half, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
