package client

import (
	"crypto/tls"
	"testing"
)

func TestRenewalDuringAHandshakeCounts(t *testing.T) {
	config := new(tls.Config)
	r := startRenewal(&Options{Credentials: CredentialSource{TLS: func(bool) *tls.Config { return config }}})

	used := r.installedTLS()
	if r.renewTLS(used) {
		t.Error("unchanged settings count as renewed")
	}

	// Another request installs the new certificate before the failed attempt asks for one.
	config = new(tls.Config)
	r.transport.currentTransport(false)
	if !r.renewTLS(used) {
		t.Error("the call gives up, although it has not tried the new certificate")
	}
}
