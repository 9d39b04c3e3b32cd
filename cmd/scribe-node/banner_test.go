package main

import (
	"net"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

type everyInterface struct{ net.Listener }

func (everyInterface) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: 8001} }

func TestBannerSuggestsAnAddressToCall(t *testing.T) {
	var out strings.Builder
	p := &process{config: config.Default(), stderr: &out, addrs: &addresses{http: everyInterface{}}}
	p.slot = new(slot)
	p.slot.empty(&absent{})
	if p.banner(); !strings.Contains(out.String(), "curl http://127.0.0.1:8001/") {
		t.Error(out.String())
	}
}
