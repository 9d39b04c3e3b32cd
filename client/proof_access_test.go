package client

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

func TestEvidenceIsBoundToCredential(t *testing.T) {
	secret, _ := access.NewSecret(rand.Reader)
	other, _ := access.NewSecret(rand.Reader)
	hash, _ := access.HashSecret(secret)
	certificate := func(name string) *tls.Config {
		public, private, _ := ed25519.GenerateKey(nil)
		template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	}
	basic := &http.Request{Header: http.Header{}}
	basic.SetBasicAuth("bob", secret)
	key := &access.Key{Name: "bob", Certificate: true, Secrets: []access.Secret{{SHA256: hash}}}
	for name, test := range map[string]struct {
		Options
		want bool
	}{
		"secret":                         {Options{Key: secret}, true},
		"basic authentication":           {Options{Header: basic.Header}, true},
		"certificate":                    {Options{TLS: certificate("bob")}, true},
		"nothing":                        {Options{}, false},
		"another secret":                 {Options{Key: other}, false},
		"another certificate":            {Options{TLS: certificate("eve")}, false},
		"certificate and another secret": {Options{TLS: certificate("bob"), Key: other}, false},
	} {
		c, err := New(nil, test.Options)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.authenticatesAs(key); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}
