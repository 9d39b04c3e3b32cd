package client

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// A CredentialSource supplies credentials that can change. Either function may be nil. The client
// calls them for every request, possibly concurrently, so they must be fast. After a server has
// rejected a credential, the client passes true for rejected, to ask for a result that is not
// cached.
type CredentialSource struct {
	// Key returns the current value for Options.Key. If a server rejects an access key and Key then
	// returns another one, the call is retried.
	Key func(rejected bool) string
	// TLS returns the current value for Options.TLS. It returns the same pointer until the settings
	// change. After a change, requests use new connections.
	TLS func(rejected bool) *tls.Config
}

// CredentialFiles names the files that hold a client's credentials. Each is optional.
type CredentialFiles struct {
	AccessKey     string // an access key, as for ReadKey
	CA            string // the PEM certificates of the trusted CAs; the default is the system's CAs
	Cert, CertKey string // a PEM client certificate and its private key
	// Invalid, if set, is called once for each change that leaves the files unusable.
	Invalid func(error)
}

// Open reads the files and returns a source for Options.Credentials, which clients can share. While
// it is in use, the source rereads the files every second and after a rejection. It keeps the
// previous credentials while a file is missing, incomplete or does not match the others. It needs
// no closing.
func (f CredentialFiles) Open() (source CredentialSource, err error) {
	if (f.Cert == "") != (f.CertKey == "") {
		return source, errors.New("client: CredentialFiles.Cert and CertKey must be set together")
	}
	if f.AccessKey != "" {
		source.Key, err = f.openKey()
	}
	if err == nil && (f.CA != "" || f.Cert != "") {
		source.TLS, err = f.openTLS()
	}
	if err != nil {
		return CredentialSource{}, fmt.Errorf("client: %w", err)
	}
	return source, nil
}

func (f CredentialFiles) openKey() (func(bool) string, error) {
	first, err := ReadKey(f.AccessKey)
	if err != nil {
		return nil, err
	}
	if reload.IsStream(f.AccessKey) {
		return func(bool) string { return first }, nil
	}
	key, err := reload.NewValue(first, func() (string, error) { return ReadKey(f.AccessKey) }, func(key string) (string, error) {
		if _, err := access.HashSecret(key); err != nil { // for example, half-written
			return "", fmt.Errorf("%s: %w", f.AccessKey, err)
		}
		return key, nil
	}, f.reportChange)
	return key.Get, err
}

func (f CredentialFiles) openTLS() (func(bool) *tls.Config, error) {
	first, err := certs.ReadBundle(certs.Files{CA: f.CA, Cert: f.Cert, Key: f.CertKey})
	if err != nil {
		return nil, err
	}
	config, err := reload.NewValue(first, first.Reread, certs.Bundle.Config, f.reportChange)
	return config.Get, err
}

func (f CredentialFiles) reportChange(err error) {
	if err != nil && f.Invalid != nil {
		f.Invalid(err)
	}
}
