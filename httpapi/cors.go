package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// corsPolicy controls what web pages from other origins can do. By default they cannot read,
// because browsers hide responses that lack the CORS headers (Fetch §3.3), and they cannot write,
// because such requests are rejected.
type corsPolicy struct {
	all              bool                // "*": any origin, but without browser-supplied credentials
	sites            map[string][]string // explicitly allowed origins, as header values
	protection       http.CrossOriginProtection
	vary, any        []string
	allowCredentials []string
	exposed          []string
}

func newCORSPolicy(list []string) *corsPolicy {
	o := &corsPolicy{sites: make(map[string][]string), vary: []string{"Origin"}, any: []string{"*"},
		allowCredentials: []string{"true"},
		exposed: []string{"ETag, Location, Retry-After, Accept-Ranges, Content-Range, Repr-Digest, WWW-Authenticate, X-Request-Id, " +
			"X-Scribe-Applied, X-Scribe-Beyond-End, X-Scribe-Cluster, X-Scribe-Filtered, X-Scribe-From, X-Scribe-Index, X-Scribe-Uncovered, " +
			"X-Scribe-Generation, X-Scribe-Hint, X-Scribe-Ignored, X-Scribe-Position, X-Scribe-Proof, X-Scribe-Region, X-Scribe-Salt, " +
			"X-Scribe-Seq, X-Scribe-Signed-Time, X-Scribe-Staleness, X-Scribe-Subject, X-Scribe-Subject-Id, X-Scribe-Time"}}
	for _, site := range list {
		if site == "*" {
			o.all = true
			continue
		}
		o.sites[site] = []string{site}
	}
	return o
}

// addHeaders adds the CORS response headers to h. The wildcard is sent even without an Origin,
// because a cache may later give the response to a page (Fetch, "CORS protocol and HTTP caches").
func (o *corsPolicy) addHeaders(h, reqHeader http.Header) {
	if len(o.sites) > 0 {
		h["Vary"] = o.vary
	}
	var site []string
	if from := reqHeader["Origin"]; len(from) == 1 {
		site = o.sites[from[0]]
	}
	switch {
	case site != nil:
		h["Access-Control-Allow-Origin"] = site
		h["Access-Control-Allow-Credentials"] = o.allowCredentials
	case o.all:
		h["Access-Control-Allow-Origin"] = o.any
	default:
		return
	}
	h["Access-Control-Expose-Headers"] = o.exposed
}

// isPreflight reports whether r is a CORS preflight request (Fetch §3.3.5) from an allowed origin.
// Preflight requests carry no credentials.
func (o *corsPolicy) isPreflight(r *http.Request) bool {
	from := r.Header["Origin"]
	return r.Method == http.MethodOptions && len(from) == 1 && (o.all || o.sites[from[0]] != nil) &&
		r.Header["Access-Control-Request-Method"] != nil
}

// servePreflight approves a preflight request. The actual request still needs an access key.
func servePreflight(c *call) error {
	h := c.resp.w.Header()
	if names := c.req.Header["Access-Control-Request-Headers"]; names != nil {
		h["Access-Control-Allow-Headers"] = slices.Clone(names)
	}
	h["Vary"] = []string{"Origin, Access-Control-Request-Headers"}
	c.resp.head.add("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE")
	c.resp.head.add("Access-Control-Max-Age", "600")
	c.resp.send(http.StatusNoContent, nil)
	return nil
}

// checkOrigin rejects a write from a page of an origin that is not allowed. Browsers add saved
// passwords and certificates automatically, so such a page could otherwise act on behalf of its
// visitor.
func (o *corsPolicy) checkOrigin(r *http.Request) error {
	if o.protection.Check(r) == nil {
		return nil
	}
	from := r.Header.Get("Origin")
	if o.sites[from] != nil || o.all && !hasBrowserCredentials(r) {
		return nil
	}
	return forbidden(originNotListed)
}

const originNotListed = "cross-origin request rejected: the origin is not listed in access.cors_origins"

// isForeignEmbedding reports whether a page of an origin that is not allowed is loading the
// response as a script, style sheet or image. CORS does not apply to such requests, although they
// can reveal a value. They carry no Origin header, so the page is identified by Referer.
func (o *corsPolicy) isForeignEmbedding(r *http.Request) bool {
	mode := r.Header["Sec-Fetch-Mode"]
	if len(mode) == 0 || mode[0] != "no-cors" || o.all {
		return false
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "cross-site" && site != "same-site" {
		return false
	}
	page, err := url.Parse(r.Referer())
	return err != nil || o.sites[page.Scheme+"://"+page.Host] == nil
}

// hasBrowserCredentials reports whether a browser could have added the request's credentials
// automatically. Bearer keys are only ever added by the page's own script.
func hasBrowserCredentials(r *http.Request) bool {
	key := r.Header.Get("Authorization")
	scheme, _, _ := strings.Cut(key, " ")
	return strings.EqualFold(scheme, "Basic") || key == "" && r.TLS != nil && len(r.TLS.PeerCertificates) > 0
}
