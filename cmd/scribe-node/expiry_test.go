package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// cuttable is a listener whose accepted connections can be closed on demand.
type cuttable struct {
	*net.TCPListener
	mu    sync.Mutex
	conns []net.Conn
}

func (c *cuttable) Accept() (net.Conn, error) {
	conn, err := c.TCPListener.Accept()
	if err != nil {
		return conn, err
	}
	c.mu.Lock()
	c.conns = append(c.conns, conn)
	c.mu.Unlock()
	return conn, nil
}

func (c *cuttable) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		conn.Close()
	}
	c.conns = nil
}

// TestAllCertificatesExpire bootstraps three nodes whose certificates carry no node ID. While all
// certificates are expired, the nodes cannot connect. They recover without a restart once the files
// are renewed.
func TestAllCertificatesExpire(t *testing.T) {
	var late atomic.Int64 // offset of the clock used for certificates
	now := func() time.Time { return time.Now().Add(time.Duration(late.Load())) }
	dir := t.TempDir()
	if _, err := certs.NewAuthority(dir, "test", 1000*time.Hour, now(), false); err != nil {
		t.Fatal(err)
	}
	ca, err := certs.OpenAuthority(dir, now())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(id uint64) {
		t.Helper()
		if _, err := ca.Issue(certs.Node, fmt.Sprint("node", id), []string{"ledger.test"}, 10*time.Hour, now(), true); err != nil {
			t.Fatal(err)
		}
	}
	file := func(name string) string { return filepath.Join(dir, name) }
	if err := os.WriteFile(file("secret"), []byte(strings.Repeat("0a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	c := config.Default()
	var listeners []*cuttable
	for id := uint64(1); id <= 3; id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		tcp, _ := l.(*net.TCPListener) // always true for "tcp"
		listeners = append(listeners, &cuttable{TCPListener: tcp})
		c.Cluster.Initial = append(c.Cluster.Initial, config.Peer{ID: id, RaftAddr: l.Addr().String()})
	}
	nodes, members := make([]*openNode, 3), make([]*certs.Members, 3)
	var bootstrapping sync.WaitGroup
	for i, l := range listeners {
		c.Node.ID = uint64(i + 1)
		issue(c.Node.ID)
		m, err := certs.NewMembers(certs.MembersOptions{ID: c.Node.ID, Name: "ledger.test", ServerOptions: certs.ServerOptions{Now: now, Files: certs.Files{
			Cert: file(fmt.Sprintf("node%d.pem", i+1)), Key: file(fmt.Sprintf("node%d-key.pem", i+1)), CA: file("ca.pem"),
			Secret: file("secret")}}})
		if err != nil {
			t.Fatal(err)
		}
		members[i] = m
		p := &process{config: c, logs: &logging{Logger: slog.New(slog.DiscardHandler)}, slot: newSlot(c.Node.ID), access: protection{members: m},
			addrs: &addresses{raft: l, advertiseRaft: l.Addr().String(), advertiseHTTP: "127.0.0.1:1"}}
		opts := nodeOptions(c, p.addrs, p.logs.Logger, prometheus.NewRegistry())
		opts.FS = vfs.NewMem()
		bootstrapping.Go(func() {
			err := p.bootstrapCluster(&opts)
			if err == nil {
				nodes[i], err = openConnected(opts, transport.Regions{}, l, m, nil, p.logs.Logger, nil)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	bootstrapping.Wait()
	for _, n := range nodes {
		if n != nil {
			defer n.close()
		}
	}
	if t.Failed() {
		return
	}
	write := func(key string, timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		for {
			_, err := nodes[0].Write(ctx, &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte("x")}}})
			if err == nil || ctx.Err() != nil {
				return err
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	rejected := func() bool {
		for _, n := range nodes {
			for _, p := range n.transport.Peers() {
				if p.Connected || !strings.Contains(p.LastError, "it expired on") {
					return false
				}
			}
		}
		return true
	}
	if err := write("evening", time.Minute); err != nil {
		t.Fatal(err)
	}
	late.Store(int64(11 * time.Hour))
	for _, l := range listeners {
		l.cut()
	}
	for deadline := time.Now().Add(time.Minute); !rejected(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("members with certificates that have expired: %+v", nodes[0].transport.Peers())
		}
	}
	for i, m := range members {
		issue(uint64(i + 1))
		m.Reload()
	}
	if err := write("morning", time.Minute); err != nil {
		t.Fatalf("with new certificates: %v", err)
	}
}
