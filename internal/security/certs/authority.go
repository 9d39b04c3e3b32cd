package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// Role is the purpose of a certificate.
type Role string

// The roles. A certificate carries its role as the organizational unit.
const (
	Node     Role = "node"     // a server that is also a client of other nodes
	Client   Role = "client"   // an application that reads and writes
	Operator Role = "operator" // a person who operates the ledger
)

// The default lifetimes of certificates, in days.
const (
	AuthorityDays = 3650
	NodeDays      = 365
)

// caName is the base name of a CA's files.
const caName = "ca"

// backdate is how long before its creation a certificate becomes valid, to allow for clock skew.
const backdate = time.Hour

// Authority is a private CA whose certificate and key are in a directory.
type Authority struct {
	dir    string // receives the certificates that it issues
	bundle string // the content of ca.pem
	cert   *x509.Certificate
	key    crypto.Signer
}

// NewAuthority creates a CA in dir, creating dir if needed.
func NewAuthority(dir, name string, lifetime time.Duration, now time.Time, overwrite bool) (expires time.Time, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return expires, err
	}
	x := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	der, err := x509.CreateCertificate(rand.Reader, x, x, key.Public(), key)
	if err != nil {
		return expires, err
	}
	return x.NotAfter, writeKeyPair(dir, caName, der, key, overwrite)
}

// OpenAuthority reads the CA in dir.
func OpenAuthority(dir string, now time.Time) (*Authority, error) {
	f := Files{Cert: filepath.Join(dir, caName+".pem"), Key: filepath.Join(dir, caName+"-key.pem")}
	if _, err := os.Stat(f.Cert); errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s holds no CA; create one with scribe certs ca", dir)
	}
	c, err := f.readAll()
	if err != nil {
		return nil, err
	}
	m, err := f.parseContents(c, x509.ExtKeyUsageAny, now)
	if err != nil {
		return nil, err
	}
	if !m.certificate.Leaf.IsCA {
		return nil, fmt.Errorf("%s is not a CA certificate", f.Cert)
	}
	key, _ := m.certificate.PrivateKey.(crypto.Signer) // parse returns only signers
	return &Authority{dir: dir, bundle: c.cert, cert: m.certificate.Leaf, key: key}, nil
}

// Bundle returns the content of the CA's ca.pem.
func (a *Authority) Bundle() []byte { return []byte(a.bundle) }

// WritingTo returns the same CA, but its Issue writes to dir.
func (a *Authority) WritingTo(dir string) *Authority {
	moved := *a
	moved.dir = dir
	return &moved
}

var (
	hostName = lazy.Regexp(`^([A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?\.)*[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?$`)
	fileName = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$`)
)

// IsHostName reports whether a certificate can name a host as text, which is not a wildcard.
func IsHostName(text string) bool { return len(text) <= 253 && hostName().MatchString(text) }

// Issue writes a certificate and its key to NAME.pem and NAME-key.pem in the CA's directory. hosts
// lists a node's names, wildcards and IP addresses, and may include a Member URI that identifies
// it. Without one, a node's certificate keeps the URI of the certificate that it overwrites. The
// certificate expires no later than the CA.
func (a *Authority) Issue(role Role, name string, hosts []string, lifetime time.Duration, now time.Time, overwrite bool,
) (expires time.Time, err error) {
	// The name ca would collide with the CA's own files, and NAME-key with the key file of NAME.
	if !fileName().MatchString(name) || name == caName || strings.HasSuffix(name, "-key") {
		return expires, fmt.Errorf("invalid certificate name %q: it is used as a file name, so it must consist of letters, "+
			"digits, dots, dashes and underscores, and must not be ca or end in -key", name)
	}

	// Every certificate can authenticate a client, because nodes also dial each other. Only that of
	// a node can serve. Members require that usage of each other, so a client's certificate does
	// not pass as a node's.
	x := &x509.Certificate{Subject: pkix.Name{CommonName: name, OrganizationalUnit: []string{string(role)}},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if role == Node {
		x.ExtKeyUsage = append(x.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	if x.NotAfter.After(a.cert.NotAfter) {
		x.NotAfter = a.cert.NotAfter
	}

	for _, host := range hosts {
		uri, err := url.Parse(host)
		switch ip := net.ParseIP(strings.Trim(host, "[]")); {
		case err == nil && uri.Scheme == memberScheme:
			if _, ok := memberOf(uri); !ok {
				return expires, fmt.Errorf("invalid member URI %s: a ledger name consists of lowercase letters, digits, dots and "+
					"dashes, and a node id is at least 1", host)
			}
			x.URIs = append(x.URIs, uri)
		case ip != nil && ip.IsUnspecified():
			return expires, fmt.Errorf("%s is not an address that clients connect to; give the machine's addresses", host)
		case ip != nil:
			x.IPAddresses = append(x.IPAddresses, ip)
		case IsHostName(strings.TrimPrefix(host, "*.")):
			x.DNSNames = append(x.DNSNames, strings.ToLower(host))
		default:
			return expires, fmt.Errorf("invalid host %q; give names or IP addresses, without a port", host)
		}
	}

	// A renewal keeps the identity of the member. Unless the members share a secret, a node rejects
	// a certificate that names no member.
	if file := filepath.Join(a.dir, name+".pem"); role == Node && x.URIs == nil {
		data, _ := readFile(Cert, file) // a missing or invalid certificate has nothing to keep
		if previous, err := parseCertificates(Cert, file, data); err == nil {
			x.URIs = previous[0].URIs
		}
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return expires, err
	}
	der, err := x509.CreateCertificate(rand.Reader, x, a.cert, key.Public(), a.key)
	if err != nil {
		return expires, err
	}
	return x.NotAfter, writeKeyPair(a.dir, name, der, key, overwrite)
}

// writeKeyPair writes the key first, so that a watcher that sees the certificate finds both files.
func writeKeyPair(dir, name string, der []byte, key crypto.Signer, overwrite bool) error {
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	files := []struct {
		name  string
		block pem.Block
	}{{name + "-key.pem", pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}}, {name + ".pem", pem.Block{Type: "CERTIFICATE", Bytes: der}}}
	for _, f := range files {
		// Checking both names first keeps the old pair intact if one is unusable.
		if _, err := userfile.ResolvePrivate(filepath.Join(dir, f.name)); err != nil {
			return err
		}
		if _, err := os.Lstat(filepath.Join(dir, f.name)); err == nil && !overwrite {
			return fmt.Errorf("%s already exists; use --overwrite to replace it", filepath.Join(dir, f.name))
		}
	}
	for _, f := range files {
		if err := userfile.WritePrivate(filepath.Join(dir, f.name), pem.EncodeToMemory(&f.block)); err != nil {
			return err
		}
	}
	return nil
}
