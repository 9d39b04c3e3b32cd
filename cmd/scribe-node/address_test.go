package main

import (
	"net"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestAdvertised(t *testing.T) {
	taken := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 77}
	for _, tc := range []struct{ set, configured, want string }{
		{"", "127.0.0.1:0", "127.0.0.1:77"},
		{"", "127.0.0.1:77", "127.0.0.1:77"},
		{"", "scribe1:77", "scribe1:77"},
		{"", "[::1]:0", "[::1]:77"},
		{"outside:99", "0.0.0.0:0", "outside:99"},
	} {
		if got := advertisedAddr(tc.set, tc.configured, taken); got != tc.want {
			t.Errorf("%q, %q: %s, want %s", tc.set, tc.configured, got, tc.want)
		}
	}
	for _, every := range []string{":0", "0.0.0.0:0", "[::]:0"} {
		got := advertisedAddr("", every, taken)
		host, port, err := net.SplitHostPort(got)
		if ip := net.ParseIP(host); err != nil || port != "77" || ip == nil || ip.IsUnspecified() {
			t.Errorf("%s is advertised as %s", every, got)
		}
	}
	network := func(s string) net.Addr {
		ip, n, err := net.ParseCIDR(s)
		if err != nil {
			t.Fatal(err)
		}
		return &net.IPNet{IP: ip, Mask: n.Mask}
	}
	for addrs, want := range map[string]string{
		"":                                         "127.0.0.1",
		"127.0.0.1/8 ::1/128 fe80::1/64":           "127.0.0.1",
		"127.0.0.1/8 2001:db8::1/64 10.0.0.3/8":    "10.0.0.3",
		"::1/128 2001:db8::1/64 2001:db8::2/64":    "2001:db8::1",
		"169.254.1.1/16 192.168.1.2/24 10.0.0.3/8": "192.168.1.2",
	} {
		var list []net.Addr
		for _, a := range strings.Fields(addrs) {
			list = append(list, network(a))
		}
		if got := firstRoutableHost(list); got != want {
			t.Errorf("%s: %s, want %s", addrs, got, want)
		}
	}
}

func TestListen(t *testing.T) {
	c := config.Default()
	c.Network.ListenAddr, c.Network.RaftAddr = "127.0.0.1:0", "127.0.0.1:0"
	a, err := listenAll(c)
	if err != nil {
		t.Fatal(err)
	}
	defer a.close()
	if a.advertiseHTTP != a.http.Addr().String() || a.advertiseRaft != a.raft.Addr().String() || a.advertiseHTTP == a.advertiseRaft {
		t.Errorf("%+v", a)
	}
	if a.raft.Close(); a.relistenRaft() != nil || a.raft.Addr().String() != a.advertiseRaft {
		t.Errorf("raft port was not bound again: %v", a.raft.Addr())
	}
	// The error names the busy address and its setting.
	c.Network.RaftAddr = a.raft.Addr().String()
	if _, err := listenAll(c); err == nil || !strings.Contains(err.Error(), "network.raft_addr") ||
		!strings.Contains(err.Error(), c.Network.RaftAddr) {
		t.Errorf("%v", err)
	}
	// The default port falls back to a free one.
	def := config.Default()
	def.Network.ListenAddr = "127.0.0.1:0"
	one, err := listenAll(def)
	if err != nil {
		t.Fatal(err)
	}
	defer one.close()
	two, err := listenAll(def)
	if err != nil {
		t.Fatal(err)
	}
	two.close()
	def.Cluster.Bootstrap = true
	if _, err := listenAll(def); err == nil {
		t.Error("fell back to another raft port although peers need the configured one")
	}
	// An initial member advertises its listed address, regardless of where it listens.
	c.Network.RaftAddr = "127.0.0.1:0"
	c.Cluster.Initial = []config.Peer{{ID: 1, RaftAddr: "outside:9001"}, {ID: 2, RaftAddr: "other:9001"}}
	b, err := listenAll(c)
	if err != nil {
		t.Fatal(err)
	}
	defer b.close()
	if b.advertiseRaft != "outside:9001" {
		t.Errorf("%+v", b)
	}
}
