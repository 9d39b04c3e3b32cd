package main

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestHostPolicy(t *testing.T) {
	p := &process{config: config.Default()}
	p.config.Network.ListenAddr = "0.0.0.0:8001"
	if p.hostPolicy().Allows("page.example") {
		t.Error("a port beyond loopback accepts any name by default")
	}

	p.config.Network.ListenAddr, p.config.Network.AdvertiseHTTP = "listen.example:8001", "advertised.example:443"
	p.config.Access.AllowedHosts, p.config.Access.CORSOrigins = []string{"allowed.example"}, []string{"*", "https://app.example:3000"}
	for _, name := range []string{"listen", "advertised", "allowed", "app", "page"} {
		if got := p.hostPolicy().Allows(name + ".example:8080"); got != (name != "page") {
			t.Errorf("%s: %v", name, got)
		}
	}
}
