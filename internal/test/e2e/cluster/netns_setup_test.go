//go:build netns && linux

package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A lan is a set of hosts, each a network namespace, attached to two bridges in another namespace.
// It is isolated from the machine's network.
type lan struct {
	t     *testing.T
	name  string // of the namespace with the bridges, which has the address 10.77.0.254
	hosts []*lanHost
}

type lanHost struct {
	*e2e.Process
	name, data, resolvConf string
}

// newLAN numbers the hosts from 10.77.0.1. The first left hosts are on one bridge, and the rest are
// on the other.
func newLAN(t *testing.T, hosts, left int) *lan {
	l, dir := &lan{t: t, name: fmt.Sprintf("scribe-%x", rand.Uint32())}, t.TempDir()
	resolvConf := filepath.Join(dir, "resolv.conf")
	if err := os.WriteFile(resolvConf, []byte("nameserver 10.77.0.254\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	l.addNamespace(l.name)
	for _, args := range []string{"link add br0 up type bridge", "link add br1 up type bridge", "link add trunk0 type veth peer name trunk1",
		"link set trunk0 master br0 up", "link set trunk1 master br1 up", "addr add 10.77.0.254/24 dev br0"} {
		l.ip("-n %s %s", l.name, args)
	}
	for i := range hosts {
		h := &lanHost{name: fmt.Sprintf("%s-%d", l.name, i), data: filepath.Join(dir, fmt.Sprint(i)), resolvConf: resolvConf}
		l.addNamespace(h.name)
		l.ip("-n %s link add port%d type veth peer name eth0 netns %s", l.name, i, h.name)
		l.ip("-n %s link set port%d master br%d up", l.name, i, min(i/left, 1))
		l.ip("-n %s addr add 10.77.0.%d/24 dev eth0", h.name, i+1)
		l.ip("-n %s link set eth0 up", h.name)
		l.hosts = append(l.hosts, h)
	}
	return l
}

func (l *lan) ip(format string, args ...any) {
	l.t.Helper()
	cmd := exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...)
	if out, err := cmd.CombinedOutput(); err != nil {
		l.t.Fatalf("%s (it needs root and iproute2): %v\n%s", cmd, err, out)
	}
}

func (l *lan) addNamespace(name string) {
	l.ip("netns add %s", name)
	l.t.Cleanup(func() { l.ip("netns delete %s", name) })
	l.ip("-n %s link set lo up", name)
}

// setTrunk sets the link between the bridges "up" or "down".
func (l *lan) setTrunk(state string) { l.ip("-n %s link set trunk0 %s", l.name, state) }

// inNamespace calls open in a network namespace. The thread that enters it exits with its
// goroutine.
func inNamespace(name string, open func() error) error {
	f, err := os.Open("/var/run/netns/" + name)
	if err != nil {
		return err
	}
	defer f.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = open()
		}
		done <- err
	}()
	return <-done
}

// start runs a node with the same settings as all others. ip netns exec gives it a private mount
// namespace.
func (h *lanHost) start(t *testing.T, env ...string) {
	h.Process = e2e.Launch(t, e2e.Options{Dir: h.data, Args: []string{"--listen", "0.0.0.0:8001", "--raft-listen", "0.0.0.0:9001", "--allow-unprotected"},
		Wrap: []string{"ip", "netns", "exec", h.name, "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, h.resolvConf},
		Env:  append([]string{sharedSecret, expectThree}, env...)})
}

// status returns the node's status. If the request fails, Detail holds the error.
func (h *lanHost) status() (st e2e.ClusterStatus) {
	c := http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(_ context.Context, network, addr string) (conn net.Conn, err error) {
			err = inNamespace(h.name, func() (err error) { conn, err = net.Dial(network, addr); return err })
			return conn, err
		}}}
	resp, err := c.Get("http://127.0.0.1:8001/cluster/status")
	if err == nil {
		defer resp.Body.Close()
		err = json.NewDecoder(resp.Body).Decode(&st)
	}
	if err != nil {
		st.Detail = err.Error()
	}
	return st
}

// serveDNS runs a DNS server for the namespaces. If base is positive, all.test has the A records
// 10.77.0.base+0 to +2, n0.test to n2.test have one each, and _raft._tcp.test lists those names.
func (l *lan) serveDNS() (base *atomic.Uint32) {
	base = new(atomic.Uint32)
	var conn net.PacketConn
	if err := inNamespace(l.name, func() (err error) { conn, err = net.ListenPacket("udp4", "10.77.0.254:53"); return err }); err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { conn.Close() })
	go func() {
		for b := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(buildDNSResponse(b[:n], byte(base.Load())), from)
		}
	}()
	return base
}

// buildDNSResponse builds the response to a query (RFC 1035 §4.1).
func buildDNSResponse(query []byte, base byte) []byte {
	const header, typeA, typeSRV = 12, 1, 33
	name, rest, _ := strings.Cut(string(query[header:]), "\x00")
	kind := rest[1]
	out := append([]byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, name+"\x00"+rest[:4]...)
	for i := byte(0); i < 3 && base > 0; i++ {
		var data []byte
		switch own := fmt.Sprintf("\x02n%d\x04test", i); {
		case kind == typeA && (name == own || name == "\x03all\x04test"):
			data = []byte{10, 77, 0, base + i}
		case kind == typeSRV:
			data = append(binary.BigEndian.AppendUint16(make([]byte, 4), 9001), own+"\x00"...)
		default:
			continue
		}
		out = append(append(out, 0xc0, header, 0, kind, 0, 1, 0, 0, 0, 0, 0, byte(len(data))), data...)
		out[7]++
	}
	return out
}
