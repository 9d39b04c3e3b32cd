package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
)

// originalTimeout limits the search for a moved directory's original.
const originalTimeout = 2 * time.Second

// locationOptions describes where the data directory runs. A copy differs from its original in the
// host name, the path or the inode, even if it advertises the same address.
func (p *process) locationOptions(opts *node.Options) node.LocationOptions {
	l := node.LocationOptions{ClusterName: p.config.Cluster.Name, FormerName: p.config.Cluster.FormerName,
		Seeds: slices.Concat(p.config.Discovery.Seeds, p.config.Discovery.DNS), InstanceAt: p.instanceAt}
	l.Host, _ = os.Hostname()      // if it is unknown, the inode remains
	_ = opts.FS.MkdirAll(opts.Dir) // opening the node reports a failure
	data := statFile(opts.Dir)
	if data == nil {
		return l
	}
	dir, _ := filepath.Abs(opts.Dir)
	l.Host = fmt.Sprintf("%s:%s:%d", l.Host, dir, data.Ino)
	if id := bootID(); id != "" {
		l.Boot = fmt.Sprintf("%s:%d:%d", id, data.Dev, data.Ino)
	}
	l.IsOnDataDisk = func(store string) bool {
		folder, isFolder := strings.CutPrefix(store, "dir:")
		if !isFolder {
			return false
		}
		at := statFile(folder)
		return at != nil && at.Dev == data.Dev
	}
	return l
}

// statFile returns the status of a file, or nil if it is unknown.
func statFile(name string) *syscall.Stat_t {
	info, err := os.Stat(name)
	if err != nil {
		return nil
	}
	stat, _ := info.Sys().(*syscall.Stat_t)
	return stat
}

// instanceAt returns the instance of the member at a raft address, or 0 if none responds. This
// process does not serve its raft port yet, so it cannot mistake itself for that member.
func (p *process) instanceAt(addr string) uint64 {
	ctx, cancel := context.WithTimeout(context.Background(), originalTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return 0
	}
	defer conn.Close()
	if isConnectedTo(conn, p.addrs.raft) {
		return 0
	}
	if members := p.access.members; members != nil {
		if conn, err = members.DialAny(ctx, addr); err != nil {
			return 0
		}
		defer conn.Close()
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	peer, _, err := transport.Visit(conn)
	if err != nil || peer.Bootstrapping {
		return 0
	}
	return peer.Instance
}

// isConnectedTo reports whether a dialed connection leads directly to a listener of this process.
func isConnectedTo(conn net.Conn, l net.Listener) bool {
	from, to, own := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr), l.Addr().(*net.TCPAddr)
	return to.Port == own.Port && (to.IP.Equal(own.IP) || own.IP.IsUnspecified() && (to.IP.IsLoopback() || to.IP.Equal(from.IP)))
}
