package certs

import (
	"crypto/tls"
	"crypto/x509"
	"time"
)

// A Bundle holds the contents of Files that a client stores together in one file. Errors refer to
// it as Name.
type Bundle struct {
	Name          string
	Cert, Key, CA []byte
}

// Config is like ClientConfig for the bundle.
func (k Bundle) Config() (*tls.Config, error) {
	f, c := Files{}, contents{cert: k.Cert, key: k.Key, ca: k.CA}
	if len(k.Cert) > 0 {
		f.Cert, f.Key = k.Name, k.Name
	}
	if len(k.CA) > 0 {
		f.CA = k.Name
	}
	m, err := f.parseContents(&c, x509.ExtKeyUsageClientAuth, time.Now())
	if err != nil {
		return nil, err
	}
	return f.clientConfig(m), nil
}
