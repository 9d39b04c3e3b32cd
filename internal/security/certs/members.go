package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// A Member is the identity that a certificate gives a node, as the URI scribe://LEDGER/node/ID.
type Member struct {
	Ledger string // a name shared by all members
	ID     uint64
}

const memberScheme = "scribe"

var ledgerName = lazy.Regexp(`^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$`)

// CheckLedgerName returns an error unless name can be the Ledger of a Member.
func CheckLedgerName(name string) error {
	if !ledgerName().MatchString(name) {
		return fmt.Errorf("invalid name %q: expected at most 63 lowercase letters, digits, dots and dashes, "+
			"with a letter or a digit at each end", name)
	}
	return nil
}

func (m Member) String() string { return fmt.Sprintf("%s://%s/node/%d", memberScheme, m.Ledger, m.ID) }

func memberOf(uri *url.URL) (m Member, ok bool) {
	id, found := strings.CutPrefix(uri.Path, "/node/")
	m.Ledger = uri.Host
	m.ID, _ = strconv.ParseUint(id, 10, 64) // 0 on error, which is invalid
	return m, found && m.ID != 0 && ledgerName().MatchString(m.Ledger) && uri.String() == m.String()
}

var errNoMemberURI = errors.New("the certificate names no member of a ledger")

// memberInCert returns the single member that a certificate names.
func memberInCert(x *x509.Certificate) (m Member, err error) {
	found := false
	for _, uri := range x.URIs {
		if uri.Scheme != memberScheme {
			continue
		}
		is, ok := memberOf(uri)
		if !ok || found {
			// With several URIs, one certificate could act as several members.
			return Member{}, errors.New("the certificate does not name exactly one member")
		}
		m, found = is, true
	}
	if !found {
		return m, errNoMemberURI
	}
	return m, nil
}

// Members secures connections between a ledger's members. Both sides present a certificate. A
// certificate that names a member authenticates exactly that member. A certificate that names no
// member, as is typical for a corporate CA, does not identify its holder. In that case both sides
// prove knowledge of a cluster secret, and the member is identified by its instance ID, which the
// other members have recorded.
type Members struct {
	*Server
	name  string
	plain bool
	wrap  func(net.Conn) net.Conn
}

// MembersOptions configures Members.
type MembersOptions struct {
	ServerOptions // Files needs a CA, plus a Secret unless the certificate names this node; or only a Secret
	// ID is the node that the certificate may name. If 0, it is taken from the first certificate.
	ID uint64
	// Secret is an inline alternative to Files.Secret.
	Secret string
	// Name is the host name expected in certificates that name no member. The default is the host
	// of the dialed address.
	Name string
	// Plain also accepts plaintext connections, and dials members without TLS in plaintext.
	Plain bool
	// Wrap, if set, replaces a dialed connection before TLS is layered on it.
	Wrap func(net.Conn) net.Conn
}

// NewMembers reads the files.
func NewMembers(opt MembersOptions) (*Members, error) {
	m := &Members{name: opt.Name, plain: opt.Plain, wrap: opt.Wrap}
	opt.add = opt.completeMaterial
	opt.check = func(new *material) string {
		is, err := memberInCert(new.certificate.Leaf)
		switch {
		case err != nil && len(new.secrets) > 0 && errors.Is(err, errNoMemberURI):
			return ""
		case err != nil:
			return "cannot be used between members: " + err.Error() + "; create one with scribe certs node --ledger --node-id, or " +
				"configure a secret that the members share (cluster.secret_file)"
		case opt.ID == 0:
			opt.ID = is.ID
		case is.ID != opt.ID:
			return fmt.Sprintf("is the certificate of node %d, and this is node %d; start with --node-id %[1]d, or use this node's certificate",
				is.ID, opt.ID)
		}
		if m.Server == nil {
			return ""
		}
		if was, err := memberInCert(m.used.Load().certificate.Leaf); err == nil && was.Ledger != is.Ledger {
			return fmt.Sprintf("is a certificate of ledger %s, but this node belongs to ledger %s", is.Ledger, was.Ledger)
		}
		return ""
	}
	var err error
	m.Server, err = NewServer(opt.ServerOptions)
	return m, err
}

// Verify returns an error if the peer of a connection from Secure or Dial is not node id of this
// ledger. A certificate that names no member passes, because its holder has proved a secret.
func (m *Members) Verify(id uint64, state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the peer presented no certificate")
	}
	used := m.used.Load()
	is, err := memberInCert(state.PeerCertificates[0])
	if errors.Is(err, errNoMemberURI) && len(used.secrets) > 0 {
		return nil
	}
	if err != nil {
		return err
	}
	want := Member{is.Ledger, id}
	if self, err := memberInCert(used.certificate.Leaf); err == nil {
		want.Ledger = self.Ledger
	}
	if is != want {
		return fmt.Errorf("it names node %d of ledger %s, not node %d of ledger %s", is.ID, is.Ledger, want.ID, want.Ledger)
	}
	return nil
}
