package config

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// Discovery configures how a node finds the other nodes of its cluster.
type Discovery struct {
	Seeds     []string // raft addresses
	DNS       []string // name or name:port for A and AAAA records, _service._tcp.name for SRV records
	Broadcast bool
	Multicast string // group address; empty disables multicast
	Port      int    // UDP port for broadcast and multicast
}

// DefaultGroup is the group used for discovery.multicast = true. It has site-local scope (RFC
// 2365).
const DefaultGroup = "239.255.90.1"

// Discovers reports whether the node looks for nodes with the same cluster name and lets them join.
func (c *Config) Discovers() bool { return c.Cluster.Expect > 0 || c.Discovery.hasSource() }

func (d *Discovery) hasSource() bool {
	return len(d.Seeds) > 0 || len(d.DNS) > 0 || d.Broadcast || d.Multicast != ""
}

// Seeks reports whether a node with a new data directory uses discovery to find or form its
// cluster.
func (c *Config) Seeks() bool {
	return c.Discovers() && len(c.Cluster.Initial) == 0 && !c.Cluster.Bootstrap
}

// JoinList returns the addresses in Join.
func (c *Cluster) JoinList() []string { return slices.Collect(splitList(c.Join)) }

// HasSecret reports whether members authenticate each other with a shared secret.
func (c *Cluster) HasSecret() bool { return c.Secret != "" || c.SecretFile != "" }

// Loopback reports whether the host:port addr is reachable only from this machine.
func Loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// Dialable returns addr with a wildcard host replaced by the loopback address.
func Dialable(addr string) string {
	if host, port, _ := net.SplitHostPort(addr); host == "" || net.ParseIP(host).IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}

func discoveryFields(c *Discovery) []field {
	return []field{
		{key: "discovery.seeds", flag: "seeds", to: seedsValue{listValue{&c.Seeds}},
			help: "raft addresses to probe for other nodes; may include this node and nodes that are down"},
		{key: "discovery.dns", to: dnsValue{listValue{&c.DNS}},
			help: "DNS names that resolve to the nodes, through SRV records or A and AAAA records (the " +
				"default port is this node's raft port)"},
		{key: "discovery.broadcast", to: boolValue{&c.Broadcast},
			help: "discover nodes by UDP broadcast; on by default if cluster.expect is set and there is no " +
				"other way to find nodes"},
		{key: "discovery.multicast", to: groupValue{&c.Multicast},
			help: "UDP multicast group for discovery; true means " + DefaultGroup},
		{key: "discovery.port", to: countValue{&c.Port, 1, 65535},
			help: "UDP port for broadcast and multicast; must be the same on all nodes, and nodes on one machine share it"},
	}
}

func bootstrapFields(c *Cluster) []field {
	return []field{
		{key: "cluster.name", flag: "cluster-name", to: nameValue{&c.Name}, help: "cluster name; discovery finds only nodes with the same name"},
		{key: "cluster.former_name", to: formerNameValue{nameValue{&c.FormerName}},
			help: "previous cluster.name, needed to rename a node whose address or host name changes too; never set it on a copy"},
		{key: "cluster.expect", flag: "expect", to: countValue{&c.Expect, 0, bootstrap.MaxInitialMembers},
			help: "number of empty nodes needed to bootstrap a ledger by discovery; " +
				"if a ledger already exists, the node joins it; 0 disables bootstrap by discovery"},
		{key: "cluster.secret", to: secretValue{&c.Secret},
			help: "shared secret of the members, at least 32 characters, instead of secret_file; never logged"},
	}
}

// checkDiscovery validates the discovery settings. It must run after checkTLS, which sets the final
// value of cluster.tls.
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
		return l.conflictError("cannot be set with cluster.initial or cluster.bootstrap; choose one way to bootstrap the cluster", keys...)
	case l.c.Archive.ReadOnly:
		return l.conflictError("a read-only node is not a cluster member; remove this setting or archive.read_only", keys...)
	case !local && c.TLS != "require":
		return l.conflictError("a node that joins receives all data, so discovery beyond loopback requires "+
			"cluster.secret, cluster.secret_file (openssl rand -hex 32) or member certificates, and "+
			"cluster.tls must be \"require\"", keys...)
	}
	for _, seed := range d.Seeds {
		if at, err := netip.ParseAddrPort(seed); err == nil && local && !at.Addr().IsLoopback() {
			return l.conflictError(fmt.Sprintf("%s cannot reach this node at %s; set network.raft_addr, such as 0.0.0.0:9001", seed, n.RaftAddr),
				"discovery.seeds")
		}
	}
	return nil
}

// maxItems bounds a list of addresses or names.
const maxItems = 64

// setValid parses and stores a list if all of its items are valid.
func (v listValue) setValid(s string, valid func(string) bool) bool {
	list := slices.Collect(splitList(s))
	if len(list) > maxItems || slices.ContainsFunc(list, func(item string) bool { return !valid(item) }) {
		return false
	}
	*v.p = list
	return true
}

type seedsValue struct{ listValue }

func (v seedsValue) setText(s string) bool {
	return v.setValid(s, func(seed string) bool { return isValidAddr(seed, false) && !isWildcardAddr(seed) })
}
func (v seedsValue) describeValid() string {
	return "a list of up to 64 raft addresses such as 10.0.0.1:9001,10.0.0.2:9001"
}

var plainName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

type dnsValue struct{ listValue }

func (v dnsValue) setText(s string) bool {
	return v.setValid(s, func(name string) bool {
		return plainName.MatchString(name) || (isValidAddr(name, false) && name[0] != '_')
	})
}
func (v dnsValue) describeValid() string {
	return "a list of up to 64 names such as ledger.example.com:9001 or _raft._tcp.example.com"
}

type nameValue struct{ p *string }

func (v nameValue) setText(s string) bool {
	if !plainName.MatchString(s) || len(s) > 128 {
		return false
	}
	*v.p = s
	return true
}
func (v nameValue) formatText() string { return *v.p }
func (v nameValue) describeValid() string {
	return "up to 128 letters, digits, dots, dashes and underscores"
}
func (v nameValue) acceptsType(t any) bool { return isString(t) }

// formerNameValue is a cluster name, or empty.
type formerNameValue struct{ nameValue }

func (v formerNameValue) setText(s string) bool {
	if s == "" {
		*v.p = ""
		return true
	}
	return v.nameValue.setText(s)
}

// groupValue is a multicast group address, or a boolean that selects the default group.
type groupValue struct{ p *string }

func (v groupValue) setText(s string) bool {
	var on bool
	if s == "" || (boolValue{&on}).setText(s) {
		*v.p = ""
		if on {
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
func (v groupValue) formatText() string { return *v.p }
func (v groupValue) describeValid() string {
	return "true, false, or a group such as 239.255.90.1 or ff02::9001"
}
func (v groupValue) acceptsType(t any) bool { return isString(t) || isBoolean(t) }
