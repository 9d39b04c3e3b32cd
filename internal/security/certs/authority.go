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
	"regexp"
	"strings"
	"time"
)

// Role is what a certificate is for.
type Role string

// The roles. It stands in the certificate as the organizational unit.
const (
	Node     Role = "node"     // a server, which is a client of other nodes too
	Client   Role = "client"   // a program that reads and writes
	Operator Role = "operator" // a person who runs the ledger
)

// caName is the file name of a CA, without its ending.
const caName = "ca"

// early is how long before its making a certificate is valid: the clocks of machines differ.
const early = time.Hour

// Authority is a private CA whose certificate and key are in a directory.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority makes a CA in dir, which is made too.
func NewAuthority(dir, name string, lifetime time.Duration, now time.Time, overwrite bool) (expires time.Time, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return expires, err
	}
	x := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-early), NotAfter: now.Add(lifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	der, err := x509.CreateCertificate(rand.Reader, x, x, key.Public(), key)
	if err != nil {
		return expires, err
	}
	return x.NotAfter, write(dir, caName, der, key, overwrite)
}

// OpenAuthority reads the CA in dir.
func OpenAuthority(dir string, now time.Time) (*Authority, error) {
	f := Files{Cert: filepath.Join(dir, caName+".pem"), Key: filepath.Join(dir, caName+"-key.pem")}
	if _, err := os.Stat(f.Cert); errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s holds no CA; make one with scribe certs ca", dir)
	}
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	m, err := f.parse(&c, x509.ExtKeyUsageAny, now)
	if err != nil {
		return nil, err
	}
	if !m.certificate.Leaf.IsCA {
		return nil, fmt.Errorf("%s is no certificate of a CA", f.Cert)
	}
	key, _ := m.certificate.PrivateKey.(crypto.Signer) // parse made it
	return &Authority{dir: dir, cert: m.certificate.Leaf, key: key}, nil
}

var (
	hostName = regexp.MustCompile(`^(\*\.)?([A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?\.)*[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?$`)
	fileName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$`)
)

// Issue makes a certificate and its key in the directory of the CA, as NAME.pem and NAME-key.pem. A node is reached at hosts:
// names, wildcards or IP addresses; the text of a Member among them says who it is. The certificate expires with the CA at the latest.
func (a *Authority) Issue(role Role, name string, hosts []string, lifetime time.Duration, now time.Time, overwrite bool,
) (expires time.Time, err error) {
	if !fileName.MatchString(name) || name == caName || strings.HasSuffix(name, "-key") {
		return expires, fmt.Errorf("%q cannot name a certificate: it becomes a file's name, of letters, digits, dots, dashes and "+
			"underscores, and is neither ca nor ends in -key", name)
	}
	x := &x509.Certificate{Subject: pkix.Name{CommonName: name, OrganizationalUnit: []string{string(role)}},
		NotBefore: now.Add(-early), NotAfter: now.Add(lifetime), BasicConstraintsValid: true,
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
				return expires, fmt.Errorf("%s names no member: a ledger's name has small letters, digits, dots and dashes, and a node's id "+
					"is 1 or more", host)
			}
			x.URIs = append(x.URIs, uri)
		case ip != nil && ip.IsUnspecified():
			return expires, fmt.Errorf("%s is no address that a client asks for; give those of the machine", host)
		case ip != nil:
			x.IPAddresses = append(x.IPAddresses, ip)
		case len(host) <= 253 && hostName.MatchString(host):
			x.DNSNames = append(x.DNSNames, strings.ToLower(host))
		default:
			return expires, fmt.Errorf("%q is no host; give names or IP addresses, without a port", host)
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
	return x.NotAfter, write(a.dir, name, der, key, overwrite)
}

// write makes the two files of a certificate, the key first: whoever waits for the certificate finds both.
func write(dir, name string, der []byte, key crypto.Signer, overwrite bool) error {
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
		if _, err := os.Lstat(filepath.Join(dir, f.name)); err == nil && !overwrite {
			return fmt.Errorf("%s is there already; --overwrite replaces it", filepath.Join(dir, f.name))
		}
	}
	for _, f := range files {
		if err := replaceFile(dir, f.name, pem.EncodeToMemory(&f.block)); err != nil {
			return err
		}
	}
	return nil
}

// replaceFile puts a file in place as a whole, for its owner alone. A node may be reading the one before it.
func replaceFile(dir, name string, data []byte) error {
	f, err := os.CreateTemp(dir, name+".new-") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), filepath.Join(dir, name))
	}
	if err != nil {
		_ = os.Remove(f.Name()) // what failed is said
	}
	return err
}
