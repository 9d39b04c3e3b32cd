package certs

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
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
type contents struct{ cert, key, ca, secret string }

// A filePart names one of the Files and the variable that receives its contents.
type filePart struct {
	part Part
	name string
	to   *string
}

func (f Files) readAll() (c contents, err error) {
	for _, part := range []filePart{{Cert, f.Cert, &c.cert}, {Key, f.Key, &c.key}, {CA, f.CA, &c.ca}, {Secret, f.Secret, &c.secret}} {
		if part.name == "" {
			continue
		}
		if *part.to, err = readFile(part.part, part.name); err != nil {
			return c, err
		}
	}
	return c, nil
}

func readFile(part Part, name string) (string, error) {
	wrong := func(problem string) error { return &Error{Part: part, File: name, Problem: problem} }
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "", wrong("does not exist")
	}
	if err != nil {
		return "", wrong("cannot be read: " + reasonOf(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return "", wrong("cannot be read: " + reasonOf(err))
	case info.IsDir():
		return "", wrong("is a directory")
	// A key may be group-readable, as secret stores mount it, but not group-writable.
	case (part == Key || part == Secret) && runtime.GOOS != "windows" && info.Mode().Perm()&0o027 != 0:
		what := map[Part]string{Key: "private key", Secret: "secret"}[part]
		return "", wrong(fmt.Sprintf("is a %s that others can read or change (mode %04o): run chmod 600 on it, and replace it "+
			"if it may have been read", what, info.Mode().Perm()))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return "", wrong("cannot be read: " + reasonOf(err))
	}
	if len(b) > maxFileBytes {
		return "", wrong("is too large to be a PEM file")
	}
	return string(b), nil
}

// reasonOf strips the path from err, because Error already names the file.
func reasonOf(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return err.Error()
}

// material is the validated content of Files.
type material struct {
	certificate tls.Certificate
	cas         *x509.CertPool // may be nil
	secrets     []secret
	expiries    []expiry // earliest first; not empty if there is a certificate
}

// parseContents validates the contents of f. The certificate must be valid now and permit use.
func (f Files) parseContents(c contents, use x509.ExtKeyUsage, now time.Time) (*material, error) {
	m := &material{}
	var cas []*x509.Certificate
	if f.CA != "" {
		var err error
		if cas, err = parseCertificates(CA, f.CA, c.ca); err != nil {
			return nil, err
		}
		m.cas = poolOf(cas)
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
	if problem := certProblem(chain[0], use, now); problem != "" {
		return nil, &Error{Part: Cert, File: f.Cert, Problem: problem}
	}
	if m.certificate, err = f.pairWithKey(chain, c.key); err != nil {
		return nil, err
	}
	m.expiries = f.listExpiries(chain, cas)
	return m, nil
}

// pairWithKey combines a certificate chain with its private key.
func (f Files) pairWithKey(chain []*x509.Certificate, keyPEM string) (tls.Certificate, error) {
	leaf := chain[0]
	key, problem := privateKey(keyPEM)
	if public, ok := leaf.PublicKey.(interface{ Equal(crypto.PublicKey) bool }); problem == "" && (!ok || !public.Equal(key.Public())) {
		problem = "is not the key of the certificate in " + f.Cert
	}
	if problem != "" {
		return tls.Certificate{}, &Error{Part: Key, File: f.Key, Problem: problem}
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: leaf}
	for _, x := range chain {
		pair.Certificate = append(pair.Certificate, x.Raw)
	}
	return pair, nil
}

// certProblem explains why a certificate cannot be used, or returns "".
func certProblem(x *x509.Certificate, use x509.ExtKeyUsage, now time.Time) string {
	everything := slices.Contains(x.ExtKeyUsage, x509.ExtKeyUsageAny) || (len(x.ExtKeyUsage) == 0 && len(x.UnknownExtKeyUsage) == 0)
	switch {
	case now.After(x.NotAfter):
		return fmt.Sprintf("holds a certificate that expired on %s; replace it", formatTime(x.NotAfter))
	case now.Before(x.NotBefore):
		return fmt.Sprintf("holds a certificate that is not valid before %s, but the local time is %s; check the clock",
			formatTime(x.NotBefore), formatTime(now))
	case everything || use == x509.ExtKeyUsageAny || slices.Contains(x.ExtKeyUsage, use):
		return ""
	case use == x509.ExtKeyUsageServerAuth:
		return "holds a certificate that is not for servers; create one with scribe certs node"
	}
	return "holds a certificate that is not for clients; create one with scribe certs client"
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }
