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

// Variables beside the flags of the same name.
const (
	caFileEnv   = "SCRIBE_CA_FILE"
	certFileEnv = "SCRIBE_CERT_FILE"
	keyFileEnv  = "SCRIBE_KEY_FILE"
)

// tlsAdvice is what to do when no TLS connection comes about, or "".
func tlsAdvice(err error) string {
	var invalid x509.CertificateInvalidError
	var answer *client.Error
	var remote *net.OpError
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "; name the CA that the node's certificate is from with --ca-file or " + caFileEnv
	case errors.As(err, new(x509.HostnameError)):
		return "; use a URL with a name of the certificate, or make one for this name too"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "; put a new certificate in place on the node, or set the clock here right"
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return "; the node speaks no TLS there: use http://, or set tls.cert_file on it"
	case errors.As(err, &remote) && remote.Op == "remote error":
		if !aboutCertificate(remote.Err) {
			return "; the server has ended the TLS connection, see its log"
		}
		return "; the node refuses this client's certificate, or the lack of one: give one of its CA with --cert-file and --key-file"
	case errors.As(err, &answer) && answer.Code == "" && answer.Status == http.StatusBadRequest:
		return "; is the endpoint right, and http:// or https://?"
	}
	return ""
}

// aboutCertificate says that an alert (RFC 8446 §6.2) is one by which a server refuses a client's certificate, or the lack of one.
// The standard library's own type of alerts is hidden, and prints as tls.AlertError does.
func aboutCertificate(alert error) bool {
	return slices.ContainsFunc([]tls.AlertError{40, 42, 43, 44, 45, 46, 48, 49, 51, 116}, func(a tls.AlertError) bool { return a.Error() == alert.Error() })
}
