package setup

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	defaultHTTPPort = "8001"
	// raftPortOffset gives several nodes on one host different Raft ports, and 9001 by default.
	raftPortOffset = 1000
)

// An Address is where clients and members reach a node.
type Address struct {
	Host     string // a name or an IP address
	HTTPPort uint16
	RaftPort uint16
}

// ParseAddress parses HOST or HOST:PORT, where PORT is that of the HTTP API. It also accepts the
// node's https URL. If raftPort is 0, the Raft port is 1000 above PORT.
func ParseAddress(text string, raftPort uint16) (Address, error) {
	bare := strings.ToLower(strings.TrimSpace(text))
	bare = strings.TrimSuffix(strings.TrimPrefix(bare, "https://"), "/")
	host, portText, err := net.SplitHostPort(bare)
	if err != nil {
		host, portText = strings.Trim(bare, "[]"), defaultHTTPPort
	}

	host, isHost := normalizeHost(host)
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 || !isHost {
		return Address{}, fmt.Errorf("invalid address %q: expected HOST or HOST:PORT, such as 10.0.0.1 or ledger1.example.com:8001", text)
	}
	if raftPort == 0 && port+raftPortOffset > math.MaxUint16 {
		return Address{}, fmt.Errorf("the port of %q leaves no default Raft port; set --raft-port", text)
	}
	return Address{Host: host, HTTPPort: uint16(port), RaftPort: cmp.Or(raftPort, uint16(port+raftPortOffset))}, nil
}

// normalizeHost returns the one spelling of a host, and reports whether text names one machine.
func normalizeHost(text string) (string, bool) {
	if ip := net.ParseIP(text); ip != nil {
		return ip.String(), !ip.IsUnspecified()
	}

	isMistypedIP := strings.Trim(text, "0123456789.") == ""
	return text, certs.IsHostName(text) && !isMistypedIP
}

// HTTP returns the host and port of the HTTP API.
func (a Address) HTTP() string { return joinHostPort(a.Host, a.HTTPPort) }

// URL returns the endpoint for clients.
func (a Address) URL() string { return "https://" + a.HTTP() }

func (a Address) raft() string { return joinHostPort(a.Host, a.RaftPort) }

func joinHostPort(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// network returns the settings with which a node serves at a.
func (a Address) network() config.Network {
	isIP := net.ParseIP(a.Host) != nil
	if isIP || config.Loopback(a.HTTP()) {
		return config.Network{ListenAddr: a.HTTP(), RaftAddr: a.raft()}
	}

	// A machine often resolves its own name to a loopback address, or to one that it does not have.
	const allInterfaces = "0.0.0.0"
	return config.Network{
		ListenAddr:    joinHostPort(allInterfaces, a.HTTPPort),
		RaftAddr:      joinHostPort(allInterfaces, a.RaftPort),
		AdvertiseHTTP: a.HTTP(),
		AdvertiseRaft: a.raft(),
	}
}

// checkDistinct returns an error if two of the nodes' ports are the same.
func checkDistinct(nodes []Address) error {
	isTaken := make(map[string]bool)
	for _, node := range nodes {
		for _, addr := range []string{node.HTTP(), node.raft()} {
			if isTaken[addr] {
				return fmt.Errorf("%s would be used twice; give each node its own host, or its own HTTP and Raft ports", addr)
			}
			isTaken[addr] = true
		}
	}
	return nil
}
