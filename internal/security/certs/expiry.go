package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// An expiry is the end of a certificate that connections depend on: the node's own, one in its
// chain, or a CA that it trusts.
type expiry struct {
	at   time.Time
	file string
	ca   string // the CA's name; empty for the node's own certificate
	// spare marks a trusted CA that did not issue the node's certificate and that expires before
	// another CA in the file, as during a rotation. Only the certificates of peers may still depend
	// on it.
	spare bool
}

// listExpiries returns the expiries of a certificate chain and of the trusted CAs, earliest first.
// A CA that is present again with the same name and key and a later expiry is left out.
func (f Files) listExpiries(chain, cas []*x509.Certificate) []expiry {
	all := []expiry{{at: chain[0].NotAfter, file: f.Cert}}
	for _, x := range chain[1:] {
		if !isRenewed(x, chain[1:]) {
			all = append(all, expiry{at: x.NotAfter, file: f.Cert, ca: nameOf(x)})
		}
	}
	for _, ca := range cas {
		if isRenewed(ca, cas) {
			continue
		}
		isOutlived := slices.ContainsFunc(cas, func(x *x509.Certificate) bool { return x.NotAfter.After(ca.NotAfter) })
		isIssuer := slices.ContainsFunc(chain, func(x *x509.Certificate) bool {
			return bytes.Equal(x.RawIssuer, ca.RawSubject) && x.CheckSignatureFrom(ca) == nil
		})
		all = append(all, expiry{at: ca.NotAfter, file: f.CA, ca: nameOf(ca), spare: isOutlived && !isIssuer})
	}
	slices.SortStableFunc(all, func(a, b expiry) int { return a.at.Compare(b.at) })
	// A certificate from scribe certs may expire at the same time as its CA. List the CA first,
	// because the certificate cannot be renewed without it.
	if len(all) > 1 && all[0].ca == "" && all[1].at.Equal(all[0].at) && !all[1].spare {
		all[0], all[1] = all[1], all[0]
	}
	return all
}

// isRenewed reports whether others holds a certificate that replaces ca and expires later.
func isRenewed(ca *x509.Certificate, others []*x509.Certificate) bool {
	return slices.ContainsFunc(others, func(x *x509.Certificate) bool {
		return x.NotAfter.After(ca.NotAfter) && bytes.Equal(x.RawSubject, ca.RawSubject) &&
			bytes.Equal(x.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
	})
}

func nameOf(x *x509.Certificate) string {
	return cmp.Or(x.Subject.CommonName, x.Subject.String(), "unnamed")
}

// nextExpiry returns the earliest expiry that matters. It ignores a spare CA that has already
// expired, so that this CA cannot hide a later expiry.
func (m *material) nextExpiry(now time.Time) expiry {
	return m.expiries[slices.IndexFunc(m.expiries, func(e expiry) bool { return !e.spare || now.Before(e.at) })]
}

// warnings are the times before expiry at which a warning is logged.
var warnings = [...]time.Duration{30 * 24 * time.Hour, 7 * 24 * time.Hour, 0}

// warning describes the expiry if it is near, and returns the number of warnings that are due.
func (e expiry) warning(now time.Time) (text string, due int) {
	left := e.at.Sub(now)
	for _, before := range warnings {
		if left <= before {
			due++
		}
	}
	subject, effect := "the certificate", ", and clients reject it"
	if e.ca != "" {
		subject, effect = fmt.Sprintf("the certificate of CA %q in %s", e.ca, e.file), ", and the certificates that it issued are rejected"
	}
	switch {
	case due == 0:
		return "", 0
	case due == len(warnings):
		text = subject + " expired on " + formatTime(e.at) + effect
	case left < 48*time.Hour:
		text = fmt.Sprintf("%s expires in %d hours", subject, left/time.Hour)
	default:
		text = fmt.Sprintf("%s expires in %d days", subject, left/(24*time.Hour))
	}
	if e.spare {
		text += "; it did not issue this node's certificate, so remove it from the file once no client or member needs it"
	}
	return text, due
}
