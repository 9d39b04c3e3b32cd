package setup

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]Address{
		"10.0.0.1":                 {"10.0.0.1", 8001, 9001},
		" 10.0.0.1:8002":           {"10.0.0.1", 8002, 9002},
		"Ledger1.Example.com":      {"ledger1.example.com", 8001, 9001},
		"https://example.com:443/": {"example.com", 443, 1443},
		"fd00::1":                  {"fd00::1", 8001, 9001},
		"[fd00:0::1]":              {"fd00::1", 8001, 9001},
		"[fd00::1]:64535":          {"fd00::1", 64535, 65535},
	} {
		if got, err := ParseAddress(text, 0); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}

	for _, text := range []string{"", ":8001", "a:0", "a:http", "a:65536", "a:64536", "http://a:8001", "http://a", "1=10.0.0.1:9001",
		"10.0.0.1 10.0.0.2", "10.0.0.1;10.0.0.2", "0.0.0.0", "10.0.0.256", "*.example.com"} {
		if got, err := ParseAddress(text, 0); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}

	if got, err := ParseAddress("a:64536", 7000); err != nil || got.RaftPort != 7000 {
		t.Errorf("with a Raft port: got %v, %v", got, err)
	}
}

func TestOnlyNamedNodesListenOnAllInterfaces(t *testing.T) {
	for host, want := range map[string]config.Network{
		"10.0.0.1":  {ListenAddr: "10.0.0.1:8001", RaftAddr: "10.0.0.1:9001"},
		"fd00::1":   {ListenAddr: "[fd00::1]:8001", RaftAddr: "[fd00::1]:9001"},
		"localhost": {ListenAddr: "localhost:8001", RaftAddr: "localhost:9001"},
		"ledger1":   {ListenAddr: "0.0.0.0:8001", RaftAddr: "0.0.0.0:9001", AdvertiseHTTP: "ledger1:8001", AdvertiseRaft: "ledger1:9001"},
	} {
		if got := (Address{host, 8001, 9001}).network(); got != want {
			t.Errorf("%s: got %+v, want %+v", host, got, want)
		}
	}
}
