package discovery

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"
)

// linksPause is the time between two looks at the machine's networks, which may come up after the node.
const linksPause = 2 * time.Second

// startBeacons opens the sockets of broadcast and multicast, which close with ctx.
func (f *Finder) startBeacons(ctx context.Context) error {
	var s sockets
	for _, family := range []struct {
		network string
		needed  bool
		conn    **net.UDPConn
	}{{"udp4", f.o.Broadcast || f.o.Multicast.Is4(), &s.v4}, {"udp6", f.o.Multicast.Is6(), &s.v6}} {
		if !family.needed {
			continue
		}
		conn, err := listenShared(ctx, family.network, f.o.Port)
		if err != nil {
			return fmt.Errorf("cannot listen on UDP port %d (discovery.port): %w", f.o.Port, err)
		}
		*family.conn = conn
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		f.wg.Go(func() { f.keepReceiving(ctx, conn) })
	}
	if s != (sockets{}) {
		f.wg.Go(func() { f.keepSending(ctx, s) })
	}
	return nil
}

// keys follow the secret, which may be replaced while the node runs.
func (f *Finder) keys() [][]byte {
	if f.o.Guard == nil {
		return nil
	}
	return f.o.Guard.Keys("discovery")
}

func (f *Finder) keepSending(ctx context.Context, s sockets) {
	var routes []route
	var looked time.Time
	for pause := time.Duration(0); sleep(ctx, pause, nil); pause = BeaconPause {
		if time.Since(looked) >= linksPause {
			links, err := machineLinks()
			if routes, looked = f.o.routes(links), time.Now(); len(routes) == 0 {
				f.logRarely(slog.LevelWarn, "no network of the raft address takes broadcast or multicast; use discovery.seeds", "error", err)
			}
		}
		var beacon []byte
		f.locked(func(now time.Duration) { beacon = f.beacons.Due(now, f.keys()) })
		if beacon == nil {
			continue
		}
		for _, r := range routes {
			if err := s.send(beacon, r, f.o.Port); err == nil {
				f.metrics.sent.Inc()
			} else if ctx.Err() == nil {
				f.logRarely(slog.LevelWarn, "a beacon of discovery cannot be sent", "to", r.to, "error", err)
			}
		}
	}
}

func (f *Finder) keepReceiving(ctx context.Context, conn *net.UDPConn) {
	buffer := make([]byte, MaxDatagram+1) // one byte more, so that a longer datagram is not cut to a good one
	for ctx.Err() == nil {
		n, from, err := conn.ReadFromUDPAddrPort(buffer)
		if err != nil {
			sleep(ctx, BeaconPause, nil)
			continue
		}
		if from.Addr().IsLoopback() != f.o.Bound.Addr().IsLoopback() {
			continue // for other nodes on this machine, which share the port
		}
		verdict := f.judge(buffer[:n])
		f.metrics.received.WithLabelValues(string(verdict)).Inc()
		if verdict == OtherSecret {
			f.logRarely(slog.LevelWarn, "a datagram has this cluster.name and not this node's secret; it is ignored", "from", from.Addr())
		}
	}
}

// judge hands a datagram to the cores. It wakes nobody, so datagrams do not set the pace of calls.
func (f *Finder) judge(datagram []byte) (verdict Verdict) {
	keys := f.keys()
	f.locked(func(now time.Duration) {
		addr, hint, v := f.beacons.Receive(datagram, keys)
		if verdict = v; v == Accepted {
			f.core.Suggest(now, addr, hint)
		}
	})
	return verdict
}
