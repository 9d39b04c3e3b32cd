package main

import (
	"net"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestHostPolicy(t *testing.T) {
	loopback, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer loopback.Close()
	p := &process{config: config.Default()}
	if p.hostPolicy(wildcardListener{}) != nil || p.hostPolicy(loopback).Allows("page.example") {
		t.Error("by default, exactly the ports on loopback must be restricted")
	}
	p.config.Network.ListenAddr, p.config.Network.AdvertiseHTTP = "listen.example:8001", "advertised.example:443"
	p.config.Access.AllowedHosts, p.config.Access.CORSOrigins = []string{"allowed.example"}, []string{"*", "https://app.example:3000"}
	for _, l := range []net.Listener{loopback, wildcardListener{}} {
		for _, name := range []string{"listen", "advertised", "allowed", "app", "page"} {
			if got := p.hostPolicy(l).Allows(name + ".example:8080"); got != (name != "page") {
				t.Errorf("%s on %s: %v", name, l.Addr(), got)
			}
		}
	}
}
