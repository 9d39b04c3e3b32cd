package request

import (
	"net/http"
	"net/netip"
	"strings"
)

// ClientAddress is where a request comes from. Each proxy writes the address that it was asked from behind those that stand in
// X-Forwarded-For already, so the field is read from its right end, and only as long as the one that wrote is trusted: what stands
// further left, the client may have made up.
func ClientAddress(remote netip.Addr, header http.Header, trusted []netip.Prefix) netip.Addr {
	at := remote
	lines := header["X-Forwarded-For"]
	for i := len(lines) - 1; i >= 0; i-- {
		for line, more := lines[i], true; more; {
			comma := strings.LastIndexByte(line, ',')
			item := strings.TrimSpace(line[comma+1:])
			if more = comma >= 0; more {
				line = line[:comma]
			}
			if item == "" { // says nothing (RFC 9110 §5.6.1.2)
				continue
			}
			next, ok := parseAddress(item)
			if !ok || !within(trusted, at) {
				return at
			}
			at = next
		}
	}
	return at
}

// parseAddress reads an address with or without a port, as proxies write both. IPv4 within IPv6 is IPv4.
func parseAddress(s string) (netip.Addr, bool) {
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"))
	if err != nil {
		with, err := netip.ParseAddrPort(s)
		if err != nil {
			return netip.Addr{}, false
		}
		addr = with.Addr()
	}
	return addr.Unmap().WithZone(""), true
}

func within(networks []netip.Prefix, a netip.Addr) bool {
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	return false
}
