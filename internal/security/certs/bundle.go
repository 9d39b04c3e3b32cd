package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/reload"
)

// A Bundle holds the contents of a client's Files.
type Bundle struct {
	Names         Files // used in errors; a part without a name is absent
	Cert, Key, CA string
	AnyUse        bool // accept a certificate that is not meant for clients, such as a node's
}

// ReadBundle reads a client's files without validating them. Errors are of type *Error.
func ReadBundle(f Files) (Bundle, error) {
	c, err := f.readAll()
	return Bundle{Names: f, Cert: c.cert, Key: c.key, CA: c.ca}, err
}

// Reread returns the current contents of a bundle from ReadBundle. Parts that came from a pipe stay
// the same.
func (b Bundle) Reread() (_ Bundle, err error) {
	for _, p := range []filePart{{Cert, b.Names.Cert, &b.Cert}, {Key, b.Names.Key, &b.Key}, {CA, b.Names.CA, &b.CA}} {
		if p.name == "" || reload.IsStream(p.name) {
			continue
		}
		if *p.to, err = readFile(p.part, p.name); err != nil {
			return Bundle{}, err
		}
	}
	return b, nil
}

// Config validates the bundle and returns a client configuration. Without a CA it trusts the system
// roots; without a certificate it does not authenticate itself. Errors are of type *Error.
func (b Bundle) Config() (*tls.Config, error) {
	use := x509.ExtKeyUsageClientAuth
	if b.AnyUse {
		use = x509.ExtKeyUsageAny
	}
	m, err := b.Names.parseContents(contents{cert: b.Cert, key: b.Key, ca: b.CA}, use, time.Now())
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: m.cas}
	if b.Names.Cert != "" {
		config.Certificates = []tls.Certificate{m.certificate}
	}
	return config, nil
}

// Renews reports whether b is valid and holds a successor of the PEM certificate old: one that has
// the same subject and CA, and expires later.
func (b Bundle) Renews(old string) bool {
	config, err := b.Config()
	if err != nil || len(config.Certificates) == 0 {
		return false
	}
	chain, err := parseCertificates(Cert, "", old)
	if err != nil {
		return false
	}
	was, is := chain[0], config.Certificates[0].Leaf
	return is.NotAfter.After(was.NotAfter) && bytes.Equal(is.RawSubject, was.RawSubject) &&
		bytes.Equal(is.RawIssuer, was.RawIssuer) && bytes.Equal(is.AuthorityKeyId, was.AuthorityKeyId)
}

// ClientConfig reads the files and returns their Bundle.Config.
func ClientConfig(f Files) (*tls.Config, error) {
	b, err := ReadBundle(f)
	if err != nil {
		return nil, err
	}
	return b.Config()
}

// LoadKeyPair reads a certificate and its key, and leaves it to the peer to check the certificate's
// purpose and validity. It does not check file modes. Errors are of type *Error.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	var c contents
	var err error
	if c.cert, err = readFile(Cert, certFile); err != nil {
		return tls.Certificate{}, err
	}
	if c.key, err = readFile(Cert, keyFile); err != nil {
		return tls.Certificate{}, err
	}
	chain, err := parseCertificates(Cert, certFile, c.cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	return Files{Cert: certFile, Key: keyFile}.pairWithKey(chain, c.key)
}
