package main

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/httpapi"
)

// hostPolicy returns the names under which an unprotected ledger is served, or nil for any name. A
// port that requires client certificates is already protected, so it accepts any name.
func (p *process) hostPolicy() *httpapi.HostPolicy {
	c := p.config
	if c.TLS.ClientCAFile != "" {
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
