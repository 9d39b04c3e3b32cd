package config

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// networksValue is a list of addresses and networks, normalized to their shortest form:
// 10.0.0.0/8,::1.
type networksValue struct{ p *[]netip.Prefix }

func (v networksValue) setText(s string) bool {
	var networks []netip.Prefix
	for item := range splitList(s) {
		network, ok := parseNetwork(item)
		if !ok {
			return false
		}
		networks = append(networks, network)
	}
	*v.p = networks
	return true
}

// parseNetwork parses an address or a network. It unmaps IPv4-mapped IPv6 addresses, because a
// connection may report either form.
func parseNetwork(s string) (netip.Prefix, bool) {
	network, err := netip.ParsePrefix(s)
	if err != nil {
		addr, err := netip.ParseAddr(s)
		if err != nil || addr.Zone() != "" {
			return netip.Prefix{}, false
		}
		network = netip.PrefixFrom(addr, addr.BitLen())
	}
	if network.Addr().Is4In6() {
		if network.Bits() < 96 {
			return netip.Prefix{}, false
		}
		network = netip.PrefixFrom(network.Addr().Unmap(), network.Bits()-96)
	}
	return network.Masked(), true
}

func (v networksValue) formatText() string {
	var list []string
	for _, n := range *v.p {
		if n.IsSingleIP() {
			list = append(list, n.Addr().String())
		} else {
			list = append(list, n.String())
		}
	}
	return strings.Join(list, ",")
}
func (v networksValue) describeValid() string {
	return "a list of addresses and networks such as 10.0.0.7,192.168.0.0/16,2001:db8::/32"
}
func (v networksValue) acceptsType(t any) bool { return isList(t) }

// originsValue is a list of web origins (RFC 6454 §6.2), as browsers send them:
// https://app.example.com,http://localhost:3000.
type originsValue struct{ p *[]string }

func (v originsValue) setText(s string) bool {
	var origins []string
	for item := range splitList(s) {
		u, err := url.Parse(item)
		if item != "*" && (err != nil || !isValidURL(item) || u.Path != "" || strings.ContainsAny(u.Host, "*,")) {
			return false
		}
		if item != "*" {
			item = originOf(u)
		}
		if !slices.Contains(origins, item) {
			origins = append(origins, item)
		}
	}
	*v.p = origins
	return true
}

// originOf returns the origin of u as a browser sends it: in lower case and without a default port.
func originOf(u *url.URL) string {
	host := strings.ToLower(u.Host)
	switch u.Scheme {
	case "http":
		host = strings.TrimSuffix(host, ":80")
	case "https":
		host = strings.TrimSuffix(host, ":443")
	}
	return u.Scheme + "://" + host
}

func (v originsValue) formatText() string { return strings.Join(*v.p, ",") }
func (v originsValue) describeValid() string {
	return "a list of origins such as https://app.example.com,http://localhost:3000, without a path, or *"
}
func (v originsValue) acceptsType(t any) bool { return isList(t) }

// hostsValue is a list of host names, each of which may start with a wildcard label.
type hostsValue struct{ p *[]string }

func (v hostsValue) setText(s string) bool {
	var hosts []string
	for item := range splitList(strings.ToLower(s)) {
		name := strings.TrimSuffix(strings.TrimPrefix(item, "*."), ".")
		if item != "*" && (name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" || name[0] == '.') {
			return false
		}
		hosts = append(hosts, item)
	}
	*v.p = hosts
	return true
}

func (v hostsValue) formatText() string { return strings.Join(*v.p, ",") }
func (v hostsValue) describeValid() string {
	return "a list of host names such as ledger.example.com,*.test, without a port, or *"
}
func (v hostsValue) acceptsType(t any) bool { return isList(t) }

// splitList yields the trimmed items of a comma-separated list. A blank string has no items.
func splitList(s string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		if strings.TrimSpace(s) == "" {
			return
		}
		for item := range strings.SplitSeq(s, ",") {
			if !yield(strings.TrimSpace(item)) {
				return
			}
		}
	}
}
