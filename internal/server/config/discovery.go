package config

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// Discovery says where a node looks for the others of its cluster.
type Discovery struct {
	Seeds     []string // raft addresses
	DNS       []string // name or name:port for A and AAAA records, _service._tcp.name for SRV records
	Broadcast bool
	Multicast string // address of a group; empty for none
	Port      int    // UDP, of broadcast and multicast
}

// DefaultGroup is what discovery.multicast = true stands for. Its scope is the site (RFC 2365).
const DefaultGroup = "239.255.90.1"

// Discovers says that the node looks for others of its cluster's name, and lets them join.
func (c *Config) Discovers() bool { return c.Cluster.Expect > 0 || c.Discovery.hasSource() }

func (d *Discovery) hasSource() bool {
	return len(d.Seeds) > 0 || len(d.DNS) > 0 || d.Broadcast || d.Multicast != ""
}

// Seeks says that discovery decides which cluster a new data directory belongs to.
func (c *Config) Seeks() bool {
	return c.Discovers() && len(c.Cluster.Initial) == 0 && !c.Cluster.Bootstrap
}

// JoinList has the items of Join.
func (c *Cluster) JoinList() []string { return slices.Collect(items(c.Join)) }

// HasSecret says that the members know each other by a secret.
func (c *Cluster) HasSecret() bool { return c.Secret != "" || c.SecretFile != "" }

// Loopback says of host:port that only the machine itself reaches it.
func Loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// Dialable puts loopback in place of "every interface".
func Dialable(addr string) string {
	if host, port, _ := net.SplitHostPort(addr); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}

func discoveryFields(c *Discovery) []field {
	return []field{
		{key: "discovery.seeds", flag: "seeds", to: seedsValue{listValue{&c.Seeds}},
			help: "raft addresses at which other nodes may be; some may be down, and one may be this node's"},
		{key: "discovery.dns", to: dnsValue{listValue{&c.DNS}},
			help: "names that list the nodes, by A and AAAA records (without a port: this node's raft port) or by SRV records"},
		{key: "discovery.broadcast", to: boolValue{&c.Broadcast},
			help: "find nodes by UDP broadcast; unless set, on where cluster.expect has no other way to find them"},
		{key: "discovery.multicast", to: groupValue{&c.Multicast},
			help: "group in which nodes are found by UDP multicast; true is " + DefaultGroup},
		{key: "discovery.port", to: countValue{&c.Port, 1, 65535},
			help: "UDP port of broadcast and multicast, the same for all; nodes on one machine share it"},
	}
}

func formingFields(c *Cluster) []field {
	return []field{
		{key: "cluster.name", flag: "cluster-name", to: nameValue{&c.Name}, help: "nodes with the same name find each other by discovery"},
		{key: "cluster.expect", flag: "expect", to: countValue{&c.Expect, 0, bootstrap.MaxFounders},
			help: "so many empty nodes found a ledger when they find each other and no ledger; later ones join it; 0 founds none by discovery"},
		{key: "cluster.secret", to: secretValue{&c.Secret},
			help: "the members' secret itself, 32 characters or more, in place of secret_file; never logged"},
	}
}

// checkDiscovery runs after checkTLS, which settles cluster.tls.
func (l *loader) checkDiscovery() error {
	c, d, n := &l.c.Cluster, &l.c.Discovery, &l.c.Network
	if _, set := l.source["discovery.broadcast"]; !set && c.Expect > 0 && !d.hasSource() && c.Join == "" {
		d.Broadcast = true
	}
	_, set := l.source["node.id"]
	l.c.Node.AnyID = !set && (l.c.Seeks() || c.Join != "")
	keys := []string{"cluster.expect", "discovery.seeds", "discovery.dns", "discovery.broadcast", "discovery.multicast"}
	local := Loopback(n.RaftAddr) && (n.AdvertiseRaft == "" || Loopback(n.AdvertiseRaft))
	switch {
	case !l.c.Discovers():
		return nil
	case c.Expect > 0 && !l.c.Seeks():
		return l.blame("cannot be set with cluster.initial or cluster.bootstrap; a cluster is founded in one way", keys...)
	case l.c.Archive.ReadOnly:
		return l.blame("a reader is no member of a cluster; leave it away, or archive.read_only", keys...)
	case l.c.Archive.RestoreFrom != "" && l.c.Seeks():
		return l.blame("takes founders that are named: restore on one node with --bootstrap --expect 0, and the others join it",
			"archive.restore_from")
	case !local && c.TLS != "require":
		return l.blame("whoever joins has a copy of everything, so discovery beyond loopback takes cluster.secret or cluster.secret_file "+
			"(openssl rand -hex 32), or members' certificates, and no other cluster.tls than \"require\"", keys...)
	}
	for _, seed := range d.Seeds {
		if at, err := netip.ParseAddrPort(seed); err == nil && local && !at.Addr().IsLoopback() {
			return l.blame(fmt.Sprintf("%s cannot reach this node at %s; set network.raft_addr, such as 0.0.0.0:9001", seed, n.RaftAddr),
				"discovery.seeds")
		}
	}
	return nil
}

// maxItems bounds a list of addresses or names.
const maxItems = 64

// setValid takes a list whose items are all valid.
func (v listValue) setValid(s string, valid func(string) bool) bool {
	list := slices.Collect(items(s))
	if len(list) > maxItems || slices.ContainsFunc(list, func(item string) bool { return !valid(item) }) {
		return false
	}
	*v.p = list
	return true
}

type seedsValue struct{ listValue }

func (v seedsValue) set(s string) bool {
	return v.setValid(s, func(seed string) bool { return validAddr(seed, false) && !everyInterface(seed) })
}
func (v seedsValue) want() string {
	return "a list of up to 64 raft addresses such as 10.0.0.1:9001,10.0.0.2:9001"
}

var plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

type dnsValue struct{ listValue }

func (v dnsValue) set(s string) bool {
	return v.setValid(s, func(name string) bool { return plainName.MatchString(name) || validAddr(name, false) && name[0] != '_' })
}
func (v dnsValue) want() string {
	return "a list of up to 64 names such as ledger.example.com:9001 or _raft._tcp.example.com"
}

type nameValue struct{ p *string }

func (v nameValue) set(s string) bool {
	if !plainName.MatchString(s) || len(s) > 128 {
		return false
	}
	*v.p = s
	return true
}
func (v nameValue) text() string       { return *v.p }
func (v nameValue) want() string       { return "up to 128 letters, digits, dots, dashes and underscores" }
func (v nameValue) accepts(t any) bool { return isString(t) }

// groupValue is a multicast group, or a switch for the default one.
type groupValue struct{ p *string }

func (v groupValue) set(s string) bool {
	var on bool
	if s == "" || (boolValue{&on}).set(s) {
		if *v.p = ""; on {
			*v.p = DefaultGroup
		}
		return true
	}
	group, err := netip.ParseAddr(s)
	if err != nil || !group.IsMulticast() || group.Zone() != "" {
		return false
	}
	*v.p = group.Unmap().String()
	return true
}
func (v groupValue) text() string { return *v.p }
func (v groupValue) want() string {
	return "true, false, or a group such as 239.255.90.1 or ff02::9001"
}
func (v groupValue) accepts(t any) bool { return isString(t) || isBoolean(t) }
