//go:build unix

package discovery

import (
	"errors"

	"golang.org/x/sys/unix"
)

// sharePort lets other processes bind the same port as the socket fd.
func sharePort(fd int) error {
	return errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
}

// joinGroup subscribes a socket to the route's group and selects the route's link for its next
// multicast.
func (r route) joinGroup(fd int) error {
	var joined, chosen error
	if r.to.Is4() {
		own := r.prefix.Addr().As4()
		joined = unix.SetsockoptIPMreq(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, &unix.IPMreq{Multiaddr: r.to.As4(), Interface: own})
		chosen = unix.SetsockoptInet4Addr(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_IF, own)
	} else {
		joined = unix.SetsockoptIPv6Mreq(fd, unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP, &unix.IPv6Mreq{Multiaddr: r.to.As16(), Interface: uint32(r.index)})
		chosen = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_IF, r.index)
	}
	if errors.Is(joined, unix.EADDRINUSE) { // already joined
		joined = nil
	}
	return errors.Join(joined, chosen)
}
