package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// Member is who a certificate says that a node is. It stands there as a URI, scribe://LEDGER/node/ID.
type Member struct {
	Ledger string // a name that the members share
	ID     uint64
}

const memberScheme = "scribe"

var ledgerName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$`)

func (m Member) String() string { return fmt.Sprintf("%s://%s/node/%d", memberScheme, m.Ledger, m.ID) }

func memberOf(uri *url.URL) (m Member, ok bool) {
	id, found := strings.CutPrefix(uri.Path, "/node/")
	m.Ledger = uri.Host
	m.ID, _ = strconv.ParseUint(id, 10, 64) // 0 is nobody
	return m, found && m.ID != 0 && ledgerName.MatchString(m.Ledger) && uri.String() == m.String()
}

var errNamesNone = errors.New("the certificate names no member of a ledger")

// named is the one member that a certificate names.
func named(x *x509.Certificate) (m Member, err error) {
	found := false
	for _, uri := range x.URIs {
		if uri.Scheme != memberScheme {
			continue
		}
		is, ok := memberOf(uri)
		if !ok || found {
			return Member{}, errors.New("the certificate does not name one member")
		}
		m, found = is, true
	}
	if !found {
		return m, errNamesNone
	}
	return m, nil
}

// Members secures the connections between the members of a ledger. Both sides show a certificate. One that names a member is of that
// member and no other. One that names none, as a company's CA makes them, says nothing of who shows it: then both sides prove that
// they know a secret of the ledger, and which member it is rests on the instance of its data, which the others have recorded.
type Members struct {
	*Server
	name  string
	plain bool
}

// MembersOptions say how a node meets the other members.
type MembersOptions struct {
	ServerOptions // Files have a CA, and a Secret unless the certificate names this node; or a Secret alone
	// ID is the node that the certificate may name; 0 takes the one that it names at the start.
	ID uint64
	// Secret stands in place of Files.Secret.
	Secret string
	// Name is what certificates of members are for, where they name none; default: the host in the address that is dialled, as it is
	// written there.
	Name string
	// Plain takes connections without TLS too, and makes them to members that have none.
	Plain bool
}

// NewMembers reads the files.
func NewMembers(opt MembersOptions) (*Members, error) {
	m := &Members{name: opt.Name, plain: opt.Plain}
	opt.add = opt.complete
	opt.check = func(new *material) string {
		is, err := named(new.certificate.Leaf)
		switch {
		case err != nil && len(new.secrets) > 0 && errors.Is(err, errNamesNone):
			return ""
		case err != nil:
			return "cannot be used between members: " + err.Error() + "; one from scribe certs node with --ledger and --node-id does, and " +
				"any other takes a secret that the members share (cluster.secret_file)"
		case opt.ID == 0:
			opt.ID = is.ID
		case is.ID != opt.ID:
			return fmt.Sprintf("is the certificate of node %d, and this is node %d", is.ID, opt.ID)
		}
		if m.Server == nil {
			return ""
		}
		if was, err := named(m.used.Load().certificate.Leaf); err == nil && was.Ledger != is.Ledger {
			return fmt.Sprintf("is a certificate of ledger %s, and this node is of ledger %s", is.Ledger, was.Ledger)
		}
		return ""
	}
	var err error
	m.Server, err = NewServer(opt.ServerOptions)
	return m, err
}

// Verify says why the other side of a connection, which Secure or Dial made, is not node id of this ledger, if so. A certificate that
// names nobody got there by a proof.
func (m *Members) Verify(id uint64, state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("it shows none")
	}
	used := m.used.Load()
	is, err := named(state.PeerCertificates[0])
	if errors.Is(err, errNamesNone) && len(used.secrets) > 0 {
		return nil
	}
	if err != nil {
		return err
	}
	want := Member{is.Ledger, id}
	if self, err := named(used.certificate.Leaf); err == nil {
		want.Ledger = self.Ledger
	}
	if is != want {
		return fmt.Errorf("it names node %d of ledger %s, not node %d of ledger %s", is.ID, is.Ledger, want.ID, want.Ledger)
	}
	return nil
}
