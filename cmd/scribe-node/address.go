package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// addresses holds this node's listeners and advertised addresses.
type addresses struct {
	http, raft                   net.Listener
	advertiseHTTP, advertiseRaft string
}

// listenAll binds both ports. It runs before the data directory is opened, so that a busy port
// fails before a lengthy recovery.
func listenAll(c config.Config) (*addresses, error) {
	a := &addresses{}
	var err error
	if a.http, err = net.Listen("tcp", c.Network.ListenAddr); err != nil {
		return nil, fmt.Errorf("cannot listen on %s (network.listen_addr): %w", c.Network.ListenAddr, err)
	}
	if a.raft, err = net.Listen("tcp", c.Network.RaftAddr); errors.Is(err, syscall.EADDRINUSE) && isRaftPortUnneeded(c) {
		a.raft, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		a.http.Close()
		if slices.Contains(c.Cluster.Initial, config.Peer{ID: c.Node.ID, RaftAddr: c.Network.RaftAddr}) {
			err = fmt.Errorf("%w; cluster.initial lists this address for node %d: if this is another node, set --node-id", err, c.Node.ID)
		}
		return nil, fmt.Errorf("cannot listen on %s (network.raft_addr): %w", c.Network.RaftAddr, err)
	}
	a.advertiseHTTP = advertisedAddr(c.Network.AdvertiseHTTP, c.Network.ListenAddr, a.http.Addr())
	a.advertiseRaft = advertisedAddr(c.Network.AdvertiseRaft, c.Network.RaftAddr, a.raft.Addr())
	for _, p := range c.Cluster.Initial {
		if p.ID == c.Node.ID {
			a.advertiseRaft = p.RaftAddr // the address under which the other members know this node
		}
	}
	return a, nil
}

// isRaftPortUnneeded reports whether the raft address is the default and no peer needs to know it.
// In that case the node picks another port if the default is busy, so that two single-node ledgers
// can run on one machine.
func isRaftPortUnneeded(c config.Config) bool {
	return c.Network.RaftAddr == config.Default().Network.RaftAddr && c.Network.AdvertiseRaft == "" &&
		len(c.Cluster.Initial) == 0 && c.Cluster.Join == "" && !c.Cluster.Bootstrap && !c.Discovers()
}

func (a *addresses) close() {
	a.http.Close()
	a.raft.Close()
}

// relistenRaft binds the raft port again after the transport has closed it.
func (a *addresses) relistenRaft() error {
	l, err := net.Listen("tcp", a.raft.Addr().String())
	if err != nil {
		return err
	}
	a.raft = l
	return nil
}

// advertisedAddr returns the address to advertise. If the parameter set is empty, the address
// consists of the configured host and the bound port. A wildcard host is replaced by the machine's
// first routable address.
func advertisedAddr(set, configured string, bound net.Addr) string {
	if set != "" {
		return set
	}
	_, port, err := net.SplitHostPort(bound.String())
	if err != nil {
		return bound.String()
	}
	host, _, err := net.SplitHostPort(configured)
	if err != nil {
		return bound.String()
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		addrs, _ := net.InterfaceAddrs() // an error is treated as no addresses
		host = firstRoutableHost(addrs)
	}
	return net.JoinHostPort(host, port)
}

// firstRoutableHost returns the first global unicast address, preferring IPv4, or 127.0.0.1.
func firstRoutableHost(addrs []net.Addr) string {
	host := "127.0.0.1"
	for _, addr := range addrs {
		ip, ok := addr.(*net.IPNet)
		if !ok || !ip.IP.IsGlobalUnicast() {
			continue
		}
		if ip.IP.To4() != nil {
			return ip.IP.String()
		}
		if host == "127.0.0.1" {
			host = ip.IP.String()
		}
	}
	return host
}
