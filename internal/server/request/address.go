package request

import (
	"net/http"
	"net/netip"
	"strings"
)

// ClientAddress returns the address that a request originates from. Each proxy appends its client's
// address to X-Forwarded-For, so the header is read from right to left. Reading stops at the first
// item that a trusted proxy did not add. The client may have forged anything further left.
func ClientAddress(remote netip.Addr, header http.Header, trusted []netip.Prefix) netip.Addr {
	at := remote
	lines := header["X-Forwarded-For"]
	for i := len(lines) - 1; i >= 0; i-- {
		for line, more := lines[i], true; more; {
			comma := strings.LastIndexByte(line, ',')
			item := strings.TrimSpace(line[comma+1:])
			more = comma >= 0
			if more {
				line = line[:comma]
			}
			if item == "" { // empty items are ignored (RFC 9110 §5.6.1.2)
				continue
			}
			next, ok := parseAddress(item)
			if !ok || !isInNetworks(trusted, at) {
				return at
			}
			at = next
		}
	}
	return at
}

// parseAddress parses an address with or without a port, since proxies write both forms. It unmaps
// IPv4-mapped IPv6 addresses.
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

func isInNetworks(networks []netip.Prefix, a netip.Addr) bool {
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	return false
}
