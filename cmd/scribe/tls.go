package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

// Environment variables for the TLS flags.
const (
	caFileEnv   = "SCRIBE_CA_FILE"
	certFileEnv = "SCRIBE_CERT_FILE"
	keyFileEnv  = "SCRIBE_KEY_FILE"
)

// tlsHint returns the remedy for a failed TLS connection, or "" for other errors.
func tlsHint(err error) string {
	var invalid x509.CertificateInvalidError
	var response *client.Error
	var remote *net.OpError
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "; specify the CA that issued the node's certificate with --ca-file or " + caFileEnv
	case errors.As(err, new(x509.HostnameError)):
		return "; use a host name that is in the certificate, or issue a certificate that includes this name"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "; install a new certificate on the node, or correct this machine's clock"
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return "; the node does not use TLS on this port: use http://, or set tls.cert_file on the node"
	case errors.As(err, &remote) && remote.Op == "remote error":
		if !isCertificateAlert(remote.Err) {
			return "; the server closed the TLS connection, see its log"
		}
		return "; the node requires a client certificate from its CA: provide one with --cert-file and --key-file"
	case errors.As(err, &response) && response.Code == "" && response.Status == http.StatusBadRequest:
		return "; check the endpoint, and whether it uses http:// or https://"
	}
	return ""
}

// isCertificateAlert reports whether a TLS alert (RFC 8446 §6.2) means that the server rejected the
// client's certificate, or required one and received none. The standard library's alert type is
// unexported, but formats like tls.AlertError.
func isCertificateAlert(alert error) bool {
	return slices.ContainsFunc([]tls.AlertError{40, 42, 43, 44, 45, 46, 48, 49, 51, 116}, func(a tls.AlertError) bool { return a.Error() == alert.Error() })
}
