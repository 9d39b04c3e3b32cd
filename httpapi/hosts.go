package httpapi

import (
	"net/netip"
	"strings"
)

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
	if c.req.route.public && Protected(c.backend) {
		return nil
	}
	return forbidden(rejection)
}
