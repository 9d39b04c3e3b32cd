package discovery

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
)

// A link is a local address on an interface that is up.
type link struct {
	index  int
	flags  net.Flags
	prefix netip.Prefix // includes the local address
}

func machineLinks() (links []link, err error) {
	interfaces, err := net.Interfaces()
	for _, i := range interfaces {
		addrs, _ := i.Addrs() // an interface that was just removed has none
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil && i.Flags&net.FlagUp != 0 {
				links = append(links, link{i.Index, i.Flags, prefix})
			}
		}
	}
	return links, err
}

// A route is a beacon's destination and outgoing link.
type route struct {
	link
	to netip.Addr
}

// beaconRoutes returns the routes for beacons. It uses the interfaces whose network contains the
// raft address. For a wildcard address, it uses all interfaces except loopback.
func (o *FinderOptions) beaconRoutes(links []link) (routes []route) {
	bound := o.Bound.Addr().Unmap()
	add := func(l link, to netip.Addr) {
		// An interface has one link for each of its addresses, but needs each beacon only once.
		if !slices.ContainsFunc(routes, func(r route) bool { return r.index == l.index && r.to == to }) {
			routes = append(routes, route{l, to})
		}
	}

	for _, l := range links {
		own := l.prefix.Addr()
		hasBound := slices.ContainsFunc(links, func(x link) bool { return x.index == l.index && x.prefix.Contains(bound) })
		// A beacon announces the raft address, which nodes on another interface may be unable to
		// reach. Beacons on loopback are only for nodes that listen on loopback; others ignore them.
		if own.IsLoopback() != bound.IsLoopback() || (!bound.IsUnspecified() && !hasBound) {
			continue
		}

		// An IPv6, /31 or /32 network has no broadcast address. Loopback is tried whatever its
		// flags are: on Linux it has neither flag, yet delivers both kinds of beacon.
		if o.Broadcast && own.Is4() && l.prefix.Bits() < 31 && (own.IsLoopback() || l.flags&net.FlagBroadcast != 0) {
			add(l, lastAddr(l.prefix))
		}

		// The group must be of the link's address family. An unset group matches no link.
		if o.Multicast.BitLen() == own.BitLen() && (own.IsLoopback() || l.flags&net.FlagMulticast != 0) {
			add(l, o.Multicast)
		}
	}
	return routes
}

// lastAddr returns the broadcast address of an IPv4 network.
func lastAddr(p netip.Prefix) netip.Addr {
	b := p.Addr().As4()
	for i, mask := range net.CIDRMask(p.Bits(), 32) {
		b[i] |= ^mask
	}
	return netip.AddrFrom4(b)
}

// sockets holds one socket per address family, or nil if unused. Only one goroutine sends.
type sockets struct{ v4, v6 *net.UDPConn }

// listenShared opens a port on which every node on this machine receives each broadcast and
// multicast.
func listenShared(ctx context.Context, network string, port uint16) (*net.UDPConn, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return controlFD(raw, sharePort)
	}}
	conn, err := config.ListenPacket(ctx, network, fmt.Sprintf(":%d", port))
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}

func controlFD(raw syscall.RawConn, set func(fd int) error) (err error) {
	if closed := raw.Control(func(fd uintptr) { err = set(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

func (s sockets) sendBeacon(beacon []byte, r route, port uint16) error {
	conn := s.v4
	if r.to.Is6() {
		conn = s.v6
	}
	if r.to.IsMulticast() {
		raw, err := conn.SyscallConn()
		if err != nil {
			return err
		}
		if err := controlFD(raw, r.joinGroup); err != nil {
			return err
		}
	}
	_, err := conn.WriteToUDPAddrPort(beacon, netip.AddrPortFrom(r.to.WithZone(strconv.Itoa(r.index)), port))
	return err
}
