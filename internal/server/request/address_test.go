package request

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var proxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8::/32")}

func TestClientAddress(t *testing.T) {
	for _, c := range []struct{ remote, forwarded, want string }{ // | separates header lines
		{"10.0.0.1", "", "10.0.0.1"},
		{"10.0.0.1", "192.0.2.7", "192.0.2.7"},
		{"192.0.2.1", "192.0.2.7", "192.0.2.1"}, // the sender is not a trusted proxy
		{"10.0.0.1", "6.6.6.6, 192.0.2.7", "192.0.2.7"},
		{"10.0.0.1", "6.6.6.6, 192.0.2.7, 10.0.0.2", "192.0.2.7"},
		{"10.0.0.1", "6.6.6.6|192.0.2.7|10.0.0.2,", "192.0.2.7"},
		{"10.0.0.1", "10.0.0.3, 10.0.0.2", "10.0.0.3"},
		{"10.0.0.1", "192.0.2.7:5123", "192.0.2.7"},
		{"10.0.0.1", "::ffff:192.0.2.7", "192.0.2.7"},
		{"10.0.0.1", "::ffff:10.0.0.2, [2001:db8::5]:77, [2001:db8::6]", "10.0.0.2"},
		{"2001:db8::1", "2a00::1%eth0", "2a00::1"},
		{"10.0.0.1", "192.0.2.7, unknown", "10.0.0.1"},
		{"10.0.0.1", "192.0.2.7, 10.0.0.2, _hidden, 10.0.0.3", "10.0.0.3"},
		{"10.0.0.1", " , ,", "10.0.0.1"},
	} {
		h := http.Header{}
		if c.forwarded != "" {
			h["X-Forwarded-For"] = strings.Split(c.forwarded, "|")
		}
		if got := ClientAddress(netip.MustParseAddr(c.remote), h, proxies); got.String() != c.want {
			t.Errorf("from %s with %q: %s, want %s", c.remote, c.forwarded, got, c.want)
		}
	}
}

// TestForgedAddress checks that a client is identified by the address that the first trusted proxy
// saw, whatever header it sends.
func TestForgedAddress(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		forged := rapid.SliceOfN(rapid.StringOf(rapid.SampledFrom([]rune("10.,: []f%x"))), 0, 4).Draw(t, "forged")
		h := http.Header{"X-Forwarded-For": append(forged, "192.0.2.7, 10.0.0.2")}
		if got := ClientAddress(netip.MustParseAddr("10.0.0.1"), h, proxies); got.String() != "192.0.2.7" {
			t.Fatalf("%q: %s", forged, got)
		}
	})
}
