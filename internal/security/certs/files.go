package certs

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Files names the PEM files of one side of a connection. Cert and Key are both set or both empty.
type Files struct {
	Cert string // this side's certificate, followed by any intermediates
	Key  string // its private key
	CA   string // CAs trusted for the peer's certificate; optional
	// Secret is an optional file with the cluster secrets, one per line. See Members.
	Secret string
}

// Part identifies one of the Files.
type Part uint8

// The parts that an Error can refer to.
const (
	Cert Part = iota
	Key
	CA
	Secret
	SecretText // MembersOptions.Secret
)

// An Error describes a problem with a file in one line.
type Error struct {
	Part    Part
	File    string
	Problem string
}

func (e *Error) Error() string { return e.File + " " + e.Problem }

// maxFileBytes limits a PEM file. The largest public CA bundles are 300 KiB.
const maxFileBytes = 4 << 20

// contents holds the bytes of all Files.
type contents struct{ cert, key, ca, secret []byte }

func (c *contents) sum() [sha256.Size]byte {
	return sha256.Sum256(bytes.Join([][]byte{c.cert, c.key, c.ca, c.secret}, []byte{0}))
}

func (f Files) readAll() (c contents, err error) {
	for _, part := range []struct {
		part Part
		name string
		to   *[]byte
	}{{Cert, f.Cert, &c.cert}, {Key, f.Key, &c.key}, {CA, f.CA, &c.ca}, {Secret, f.Secret, &c.secret}} {
		if part.name == "" {
			continue
		}
		if *part.to, err = readFile(part.part, part.name); err != nil {
			return c, err
		}
	}
	return c, nil
}

func readFile(part Part, name string) ([]byte, error) {
	wrong := func(problem string) error { return &Error{Part: part, File: name, Problem: problem} }
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, wrong("does not exist")
	}
	if err != nil {
		return nil, wrong("cannot be read: " + reasonOf(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, wrong("cannot be read: " + reasonOf(err))
	case info.IsDir():
		return nil, wrong("is a directory")
	// A key may be group-readable, as secret stores mount it, but not group-writable.
	case (part == Key || part == Secret) && runtime.GOOS != "windows" && info.Mode().Perm()&0o027 != 0:
		what := map[Part]string{Key: "private key", Secret: "secret"}[part]
		return nil, wrong(fmt.Sprintf("is a %s that others can read or change (mode %04o): run chmod 600 on it, and replace it "+
			"if it may have been read", what, info.Mode().Perm()))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, wrong("cannot be read: " + reasonOf(err))
	}
	if len(b) > maxFileBytes {
		return nil, wrong("is too large to be a PEM file")
	}
	return b, nil
}

// reasonOf strips the path from err, because Error already names the file.
func reasonOf(err error) string {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	return err.Error()
}

// material is the validated content of Files.
type material struct {
	certificate tls.Certificate
	cas         *x509.CertPool // may be nil
	secrets     []secret
	expires     time.Time // earliest expiry in the chain
}

// parseContents validates the contents of f. The certificate must be valid now and permit use.
func (f Files) parseContents(c *contents, use x509.ExtKeyUsage, now time.Time) (*material, error) {
	m := &material{}
	if f.CA != "" {
		cas, err := parseCertificates(CA, f.CA, c.ca)
		if err != nil {
			return nil, err
		}
		m.cas = x509.NewCertPool()
		for _, ca := range cas {
			m.cas.AddCert(ca)
		}
	}
	if f.Secret != "" {
		var problem string
		if m.secrets, problem = parseSecrets(c.secret); problem != "" {
			return nil, &Error{Part: Secret, File: f.Secret, Problem: problem}
		}
	}
	if f.Cert == "" {
		return m, nil
	}
	chain, err := parseCertificates(Cert, f.Cert, c.cert)
	if err != nil {
		return nil, err
	}
	leaf := chain[0]
	if problem := certProblem(leaf, use, now); problem != "" {
		return nil, &Error{Part: Cert, File: f.Cert, Problem: problem}
	}
	key, problem := privateKey(c.key)
	if public, ok := leaf.PublicKey.(interface{ Equal(crypto.PublicKey) bool }); problem == "" && (!ok || !public.Equal(key.Public())) {
		problem = "is not the key of the certificate in " + f.Cert
	}
	if problem != "" {
		return nil, &Error{Part: Key, File: f.Key, Problem: problem}
	}
	m.certificate = tls.Certificate{PrivateKey: key, Leaf: leaf}
	m.expires = leaf.NotAfter
	for _, x := range chain {
		m.certificate.Certificate = append(m.certificate.Certificate, x.Raw)
		if x.NotAfter.Before(m.expires) {
			m.expires = x.NotAfter
		}
	}
	return m, nil
}

// certProblem explains why a certificate cannot be used, or returns "".
func certProblem(x *x509.Certificate, use x509.ExtKeyUsage, now time.Time) string {
	everything := slices.Contains(x.ExtKeyUsage, x509.ExtKeyUsageAny) || len(x.ExtKeyUsage) == 0 && len(x.UnknownExtKeyUsage) == 0
	switch {
	case now.After(x.NotAfter):
		return fmt.Sprintf("holds a certificate that expired on %s; replace it", formatTime(x.NotAfter))
	case now.Before(x.NotBefore):
		return fmt.Sprintf("holds a certificate that is not valid before %s, but the local time is %s; check the clock",
			formatTime(x.NotBefore), formatTime(now))
	case everything || slices.Contains(x.ExtKeyUsage, use):
		return ""
	case use == x509.ExtKeyUsageServerAuth:
		return "holds a certificate that is not for servers; create one with scribe certs node"
	}
	return "holds a certificate that is not for clients; create one with scribe certs client"
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// parseCertificates returns the certificates in PEM data. There must be at least one.
func parseCertificates(part Part, name string, data []byte) (out []*x509.Certificate, err error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		x, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, &Error{Part: part, File: name, Problem: "holds a certificate that cannot be read: " + err.Error()}
		}
		out = append(out, x)
	}
	if out == nil {
		return nil, &Error{Part: part, File: name, Problem: "holds no certificate in PEM form"}
	}
	return out, nil
}

// privateKey returns the first key in PEM data, or a description of the problem.
func privateKey(data []byte) (key crypto.Signer, problem string) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, "is a password-protected key, which is not supported; store it without a password"
		}
		for _, parse := range []func([]byte) (any, error){x509.ParsePKCS8PrivateKey,
			func(b []byte) (any, error) { return x509.ParseECPrivateKey(b) },
			func(b []byte) (any, error) { return x509.ParsePKCS1PrivateKey(b) }} {
			if found, err := parse(block.Bytes); err == nil {
				if signer, ok := found.(crypto.Signer); ok {
					return signer, ""
				}
			}
		}
		return nil, "holds a private key that cannot be read"
	}
	return nil, "holds no private key in PEM form"
}
