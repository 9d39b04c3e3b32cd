package main

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// namedURLs returns the endpoints, or the default endpoint if there are none.
func (r *target) namedURLs() []string {
	if len(r.endpoints) == 0 {
		return []string{client.DefaultEndpoint}
	}
	return r.endpoints
}

// canSendKey reports whether the access key may go to url. It may if the user has named url: in the
// endpoints, in the login or in the argument also. It may also if the user's own CA will verify the
// server's certificate.
//
// Being in the member list is not sufficient, because an operator can put any address there. Nor is
// a certificate that the system trusts, which anyone can get for a name of their own.
func (r *target) canSendKey(url string, also ...string) bool {
	url = normalizeURL(url)
	if strings.HasPrefix(url, "https://") && (r.files.CA != "" || r.saved.CA != "") {
		return true
	}
	return slices.ContainsFunc(slices.Concat(r.endpoints, r.saved.Endpoints, also), func(named string) bool {
		return normalizeURL(named) == url
	})
}
