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

// Files name the PEM files of one side of a connection. Cert and Key are both set or both empty.
type Files struct {
	Cert string // the certificate of this side, with the intermediate ones behind it
	Key  string // its private key
	CA   string // the CAs that the certificate of the other side may be from; empty for none in particular
	// Secret has what the members of a ledger know and nobody else, a line each; see Members. Empty for none.
	Secret string
}

// Part is one of the Files.
type Part uint8

// The parts that an Error may be about.
const (
	Cert Part = iota
	Key
	CA
	Secret
	SecretText // MembersOptions.Secret
)

// Error says in one line what is wrong with a file.
type Error struct {
	Part    Part
	File    string
	Problem string
}

func (e *Error) Error() string { return e.File + " " + e.Problem }

// maxFileBytes bounds a PEM file: the largest bundles of public CAs have 300 KiB.
const maxFileBytes = 4 << 20

// contents are the bytes of all Files.
type contents struct{ cert, key, ca, secret []byte }

func (c *contents) sum() [sha256.Size]byte {
	return sha256.Sum256(bytes.Join([][]byte{c.cert, c.key, c.ca, c.secret}, []byte{0}))
}

func (f Files) read() (c contents, err error) {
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
		return nil, wrong("is not there")
	}
	if err != nil {
		return nil, wrong("cannot be read: " + reason(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, wrong("cannot be read: " + reason(err))
	case info.IsDir():
		return nil, wrong("is a directory")
	// A group may read a key, as secret stores mount it, but not put another one in its place.
	case (part == Key || part == Secret) && runtime.GOOS != "windows" && info.Mode().Perm()&0o027 != 0:
		what := map[Part]string{Key: "private key", Secret: "secret"}[part]
		return nil, wrong(fmt.Sprintf("is a %s that others can read or change (mode %04o): chmod 600 it, and replace it "+
			"if they may have read it", what, info.Mode().Perm()))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, wrong("cannot be read: " + reason(err))
	}
	if len(b) > maxFileBytes {
		return nil, wrong("is too large to be a PEM file")
	}
	return b, nil
}

// reason is an error without the path, which is said already.
func reason(err error) string {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	return err.Error()
}

// material is what Files hold, checked.
type material struct {
	certificate tls.Certificate
	cas         *x509.CertPool // nil for none
	secrets     []secret
	expires     time.Time // the first of the certificate and those that are sent with it
}

// parse checks the contents of f. The certificate must be valid now, and for use.
func (f Files) parse(c *contents, use x509.ExtKeyUsage, now time.Time) (*material, error) {
	m := &material{}
	if f.CA != "" {
		cas, err := certificates(CA, f.CA, c.ca)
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
		if m.secrets, problem = secrets(c.secret); problem != "" {
			return nil, &Error{Part: Secret, File: f.Secret, Problem: problem}
		}
	}
	if f.Cert == "" {
		return m, nil
	}
	chain, err := certificates(Cert, f.Cert, c.cert)
	if err != nil {
		return nil, err
	}
	leaf := chain[0]
	if problem := unfit(leaf, use, now); problem != "" {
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

// unfit says why a certificate cannot be used, or "".
func unfit(x *x509.Certificate, use x509.ExtKeyUsage, now time.Time) string {
	everything := slices.Contains(x.ExtKeyUsage, x509.ExtKeyUsageAny) || len(x.ExtKeyUsage) == 0 && len(x.UnknownExtKeyUsage) == 0
	switch {
	case now.After(x.NotAfter):
		return fmt.Sprintf("holds a certificate that expired on %s; put a new one in its place", moment(x.NotAfter))
	case now.Before(x.NotBefore):
		return fmt.Sprintf("holds a certificate that is not valid before %s, and it is %s here; is the clock right?",
			moment(x.NotBefore), moment(now))
	case everything || slices.Contains(x.ExtKeyUsage, use):
		return ""
	case use == x509.ExtKeyUsageServerAuth:
		return "holds a certificate that is not for servers; one from scribe certs node is"
	}
	return "holds a certificate that is not for clients; one from scribe certs client is"
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// certificates are all that a PEM file holds: at least one.
func certificates(part Part, name string, data []byte) (out []*x509.Certificate, err error) {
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

// privateKey is the first key in PEM data, or what is wrong with it.
func privateKey(data []byte) (key crypto.Signer, problem string) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, "is a key under a password; nobody is there to type it, so store it without one"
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
