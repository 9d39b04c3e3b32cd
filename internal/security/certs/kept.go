package certs

import (
	"crypto/tls"
	"crypto/x509"
	"time"
)

// Kept are the contents of Files that a client keeps together in one file of its own, which errors call Name.
type Kept struct {
	Name          string
	Cert, Key, CA []byte
}

// Config is ClientConfig for them.
func (k Kept) Config() (*tls.Config, error) {
	f, c := Files{}, contents{cert: k.Cert, key: k.Key, ca: k.CA}
	if len(k.Cert) > 0 {
		f.Cert, f.Key = k.Name, k.Name
	}
	if len(k.CA) > 0 {
		f.CA = k.Name
	}
	m, err := f.parse(&c, x509.ExtKeyUsageClientAuth, time.Now())
	if err != nil {
		return nil, err
	}
	return f.clientConfig(m), nil
}
