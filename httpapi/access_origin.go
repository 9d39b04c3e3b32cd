package httpapi

import (
	"net/http"
	"net/netip"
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
			"X-Scribe-Applied, X-Scribe-Beyond-End, X-Scribe-Busy, X-Scribe-Cluster, X-Scribe-Filtered, X-Scribe-From, X-Scribe-Index, X-Scribe-Uncovered, " +
			"X-Scribe-Generation, X-Scribe-Hint, X-Scribe-Ignored, X-Scribe-List, X-Scribe-Position, X-Scribe-Proof, X-Scribe-Region, " +
			"X-Scribe-Plaintext-Versions, X-Scribe-Replayed, X-Scribe-Role, X-Scribe-Salt, X-Scribe-Searched-From, " +
			"X-Scribe-Seq, X-Scribe-Signed-Time, X-Scribe-Staleness, X-Scribe-Subject, X-Scribe-Subject-Id, X-Scribe-Time, " +
			"X-Scribe-Unreadable-Paths, X-Scribe-Unreadable-Times"}}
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
	c.resp.head.add("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, PATCH, DELETE")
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
	if o.sites[from] != nil || (o.all && !hasBrowserCredentials(r)) {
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
	return strings.EqualFold(scheme, "Basic") || (key == "" && r.TLS != nil && len(r.TLS.PeerCertificates) > 0)
}

// A HostPolicy lists the host names under which a server without authentication may be addressed.
// It defeats DNS rebinding: a web page whose own name resolves to the server's address counts as
// same-origin, but its requests carry that name in Host. IP addresses and loopback names are always
// allowed, because the owner of a page cannot change what they refer to.
type HostPolicy struct {
	names     map[string]bool
	suffixes  []string // each starts with a dot, or is empty and matches every name
	isOwnName func(name string) bool
}

// NewHostPolicy returns a policy that also allows the given hosts, on any port. "*.example.com"
// stands for all subdomains, and "*" for all names. If isOwnName is not nil, it is consulted for
// any other name.
func NewHostPolicy(hosts []string, isOwnName func(name string) bool) *HostPolicy {
	p := &HostPolicy{suffixes: []string{".localhost"}, isOwnName: isOwnName,
		names: map[string]bool{"localhost": true, "localhost.localdomain": true, "ip6-localhost": true, "ip6-loopback": true}}
	for _, host := range hosts {
		name := hostName(host)
		if name == "*" || strings.HasPrefix(name, "*.") {
			p.suffixes = append(p.suffixes, name[1:])
		} else if name != "" {
			p.names[name] = true
		}
	}
	return p
}

// Allows reports whether a request may have the given http.Request.Host. An empty host is allowed:
// HTTP/1.0 health checks send none, whereas browsers always do.
func (p *HostPolicy) Allows(host string) bool {
	name := hostName(host)
	if name == "127.0.0.1" || host == "" || p.names[name] {
		return true
	}
	for _, suffix := range p.suffixes {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return p.isOwnName != nil && p.isOwnName(name)
}

// hostName returns host in lower case, without port, brackets and trailing dot.
func hostName(host string) string {
	if rest, ok := strings.CutSuffix(strings.TrimRightFunc(host, func(c rune) bool { return '0' <= c && c <= '9' }), ":"); ok {
		host = rest
	}
	if len(host) > 1 && host[0] == '[' && host[len(host)-1] == ']' {
		host = host[1 : len(host)-1]
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// checkOpenAccess rejects a request to an unprotected ledger that a web page of another site may
// have sent. It runs after authorization, which can wait until the node knows whether the ledger is
// protected.
func (a *API) checkOpenAccess(c *call) error {
	var rejection string
	switch {
	case a.opt.Hosts == nil || c.auth.principal != nil:
		return nil
	case !a.opt.Hosts.Allows(c.req.Host):
		rejection = "the ledger has no access keys, so this node accepts only localhost, IP addresses and its own names " +
			"in the Host header; add the name to access.allowed_hosts, or protect the ledger"
	case a.origins.isForeignEmbedding(c.req.Request):
		rejection = originNotListed
	default:
		return nil
	}
	if c.req.route.public && c.backend.IsProtected() {
		return nil
	}
	return forbidden(rejection)
}
