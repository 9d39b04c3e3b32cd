package main

import (
	"net"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/httpapi"
)

// hostPolicy returns the names under which an unprotected ledger is served on l, or nil for any
// name. A port that other machines can reach has names that the node cannot know, so it is
// restricted only if access.allowed_hosts is set. A port that requires client certificates is
// already protected, so it accepts any name.
func (p *process) hostPolicy(l net.Listener) *httpapi.HostPolicy {
	c := p.config
	if c.TLS.ClientCAFile != "" || (isBeyondLoopback(l) && len(c.Access.AllowedHosts) == 0) {
		return nil
	}
	hosts := slices.Concat(c.Access.AllowedHosts, []string{c.Network.ListenAddr, c.Network.AdvertiseHTTP})
	if p.addrs != nil {
		hosts = append(hosts, p.addrs.advertiseRaft)
	}
	for _, origin := range c.Access.CORSOrigins {
		if _, host, ok := strings.Cut(origin, "://"); ok {
			hosts = append(hosts, host)
		}
	}
	if p.access.server == nil {
		return httpapi.NewHostPolicy(hosts, nil)
	}
	return httpapi.NewHostPolicy(hosts, p.access.server.IsValidFor)
}
