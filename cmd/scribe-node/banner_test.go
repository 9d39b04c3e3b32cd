package main

import (
	"net"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

type wildcardListener struct{ net.Listener }

func (wildcardListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: 8001} }

func TestBannerSuggestsDialableAddress(t *testing.T) {
	var out strings.Builder
	p := &process{config: config.Default(), stderr: &out, addrs: &addresses{http: wildcardListener{}}}
	p.slot = new(backendSlot)
	p.slot.setPlaceholder(&placeholder{})
	if p.printBanner(); !strings.Contains(out.String(), "curl http://127.0.0.1:8001/") {
		t.Error(out.String())
	}
}
