package certs

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// selfSigned creates the certificate of a member that has a secret but no CA. TLS requires a
// certificate, but peers do not trust this one. Only the proofs of the secret, which are bound to
// the connection, authenticate a member.
func selfSigned() (tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)} // RFC 5280 §4.1.2.5
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, err
}

// completeMaterial adds what the files lack: an inline secret, and a self-signed certificate if
// none is configured.
func (opt *MembersOptions) completeMaterial(m *material) (err error) {
	if opt.Secret != "" {
		var problem string
		if m.secrets, problem = parseSecrets(opt.Secret); problem != "" {
			return &Error{Part: SecretText, File: "the setting", Problem: problem}
		}
	}
	if opt.Files.Cert != "" {
		return nil
	}
	if slices.ContainsFunc(m.secrets, secret.isComment) {
		const problem = "holds a comment; every line is a secret that lets a node join, so remove that line"
		if opt.Secret != "" {
			return &Error{Part: SecretText, File: "the setting", Problem: problem}
		}
		return &Error{Part: Secret, File: opt.Files.Secret, Problem: problem}
	}
	if m.certificate, err = selfSigned(); err == nil {
		m.expiries = []expiry{{at: m.certificate.Leaf.NotAfter}}
	}
	return err
}

// SecretAlone reports whether this member has no CA-issued certificate.
func (m *Members) SecretAlone() bool { return m.opt.Files.Cert == "" }

// ID returns the node that this member's certificate names, or 0.
func (m *Members) ID() uint64 {
	is, _ := memberInCert(m.used.Load().certificate.Leaf) // zero on error
	return is.ID
}

// Keys derives a key for purpose from each active secret. The secrets never leave this package.
func (m *Members) Keys(purpose string) (keys [][]byte) {
	for _, s := range m.used.Load().secrets {
		mac := hmac.New(sha256.New, s)
		_, _ = mac.Write([]byte("key for " + purpose)) // never fails
		keys = append(keys, mac.Sum(nil))
	}
	return keys
}
