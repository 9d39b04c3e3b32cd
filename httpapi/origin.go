package httpapi

import (
	"net/http"
	"slices"
	"strings"
)

// origins says what pages of other sites may do here in a browser. By default they read nothing, as a browser shows them no answer
// without these headers (Fetch §3.3), and they change nothing, as their requests are refused.
type origins struct {
	all       bool                // "*": every site, but without what the browser adds of passwords and certificates
	sites     map[string][]string // those that are named, as a header has them
	foreign   http.CrossOriginProtection
	vary, any []string
	yes       []string
	exposed   []string
}

func newOrigins(list []string) *origins {
	o := &origins{sites: make(map[string][]string), vary: []string{"Origin"}, any: []string{"*"}, yes: []string{"true"},
		exposed: []string{"ETag, Location, Retry-After, Accept-Ranges, Content-Range, Repr-Digest, WWW-Authenticate, X-Request-Id, " +
			"X-Scribe-Applied, X-Scribe-Cluster, X-Scribe-Filtered, X-Scribe-From, X-Scribe-Generation, X-Scribe-Ignored, X-Scribe-Proof, X-Scribe-Region, X-Scribe-Seq, " +
			"X-Scribe-Signed-Time, X-Scribe-Staleness, X-Scribe-Time"}}
	for _, site := range list {
		if site == "*" {
			o.all = true
			continue
		}
		o.sites[site] = []string{site}
	}
	return o
}

// mark tells the browser who may read the answer.
func (o *origins) mark(h, asked http.Header) {
	if len(o.sites) > 0 {
		h["Vary"] = o.vary
	}
	from := asked["Origin"]
	if len(from) != 1 {
		return
	}
	switch site := o.sites[from[0]]; {
	case site != nil:
		h["Access-Control-Allow-Origin"] = site
		h["Access-Control-Allow-Credentials"] = o.yes
	case o.all:
		h["Access-Control-Allow-Origin"] = o.any
	default:
		return
	}
	h["Access-Control-Expose-Headers"] = o.exposed
}

// asks says whether a browser asks, before a request of a page, if that may be sent (Fetch §3.3.5). It does so without a key.
func (o *origins) asks(r *http.Request) bool {
	from := r.Header["Origin"]
	return r.Method == http.MethodOptions && len(from) == 1 && (o.all || o.sites[from[0]] != nil) &&
		r.Header["Access-Control-Request-Method"] != nil
}

// preflight answers that it may. Whoever sends the request needs a key all the same.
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

// check refuses a change that a page of another site sends: a browser adds a password or certificate that it knows by itself, so the
// page would change things in the name of whoever looks at it.
func (o *origins) check(r *http.Request) error {
	if o.foreign.Check(r) == nil {
		return nil
	}
	from := r.Header.Get("Origin")
	if o.sites[from] != nil || o.all && !byBrowser(r) {
		return nil
	}
	return forbidden("a page of another site sent this, and access.cors_origins does not name the site")
}

// byBrowser says whether a browser may have said by itself who sends the request. Bearer keys only a page's own script adds.
func byBrowser(r *http.Request) bool {
	key := r.Header.Get("Authorization")
	scheme, _, _ := strings.Cut(key, " ")
	return strings.EqualFold(scheme, "Basic") || key == "" && r.TLS != nil && len(r.TLS.PeerCertificates) > 0
}
