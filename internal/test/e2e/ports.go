package e2e

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"testing"
)

// The ports of the tests are below the system's ephemeral range, in blocks of portBlock.
const (
	firstPort  = 10_000
	portBlock  = 50
	portBlocks = 400
)

// ports assigns each port once, since the port of a stopped or unstarted node also looks free. A
// suite reserves a block against other suites by listening on its first port until it exits.
var ports struct {
	sync.Mutex
	reserved []net.Listener
	next     int // a multiple of portBlock if a new block is needed
}

// listenOnFreePort listens on a port that no test uses.
func listenOnFreePort() net.Listener {
	ports.Lock()
	defer ports.Unlock()
	listen := func(port int) (net.Listener, error) { return net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)) }
	for {
		for ports.next%portBlock == 0 {
			start := firstPort + portBlock*rand.IntN(portBlocks)
			if l, err := listen(start); err == nil {
				ports.reserved, ports.next = append(ports.reserved, l), start+1
			}
		}
		ports.next++
		if l, err := listen(ports.next - 1); err == nil {
			return l
		}
	}
}

// FreePorts returns n unused addresses for child processes. This process must use listenOnFreePort
// instead: a child that another test is starting holds a copy of the closed listener until it calls
// exec, so the port may not be free immediately.
func FreePorts(t testing.TB, n int) (addrs []string) {
	t.Helper()
	for len(addrs) < n {
		l := listenOnFreePort()
		l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs
}

// FreeVaultAddress returns an address for Vault. Vault also listens on the next port, so that one is
// assigned too.
func FreeVaultAddress(t testing.TB) string {
	for {
		addrs := FreePorts(t, 2)
		if netip.MustParseAddrPort(addrs[1]).Port() == netip.MustParseAddrPort(addrs[0]).Port()+1 {
			return addrs[0]
		}
	}
}
