package discovery

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"
)

// linksPause is the time between scans of the network interfaces, which may come up after the node.
const linksPause = 2 * time.Second

// startBeacons opens the broadcast and multicast sockets. They close when ctx is done.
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
		f.wg.Go(func() { f.receiveLoop(ctx, conn) })
	}
	if s != (sockets{}) {
		f.wg.Go(func() { f.sendLoop(ctx, s) })
	}
	return nil
}

// beaconKeys derives the keys from the current secret, which may be rotated at run time.
func (f *Finder) beaconKeys() [][]byte {
	if f.o.Guard == nil {
		return nil
	}
	return f.o.Guard.Keys("discovery")
}

func (f *Finder) sendLoop(ctx context.Context, s sockets) {
	var routes []route
	var looked time.Time
	for pause := time.Duration(0); sleep(ctx, pause, nil); pause = BeaconPause {
		if time.Since(looked) >= linksPause {
			links, err := machineLinks()
			routes, looked = f.o.beaconRoutes(links), time.Now()
			if len(routes) == 0 {
				f.logThrottled(slog.LevelWarn, "no network of the raft address supports broadcast or multicast; use discovery.seeds", "error", err)
			}
		}
		var beacon []byte
		f.withLock(func(now time.Duration) { beacon = f.beacons.Due(now, f.beaconKeys()) })
		if beacon == nil {
			continue
		}
		for _, r := range routes {
			if err := s.sendBeacon(beacon, r, f.o.Port); err == nil {
				f.metrics.sent.Inc()
			} else if ctx.Err() == nil {
				f.logThrottled(slog.LevelWarn, "cannot send discovery beacon", "to", r.to, "error", err)
			}
		}
	}
}

func (f *Finder) receiveLoop(ctx context.Context, conn *net.UDPConn) {
	// one extra byte, so that truncation cannot make a long datagram valid
	buffer := make([]byte, MaxDatagram+1)
	for ctx.Err() == nil {
		n, from, err := conn.ReadFromUDPAddrPort(buffer)
		if err != nil {
			sleep(ctx, BeaconPause, nil)
			continue
		}
		if from.Addr().IsLoopback() != f.o.Bound.Addr().IsLoopback() {
			continue // meant for other nodes that share the port on this machine
		}
		verdict := f.handleDatagram(buffer[:n])
		f.metrics.received.WithLabelValues(string(verdict)).Inc()
		if verdict == OtherSecret {
			f.logThrottled(slog.LevelWarn, "ignoring datagram with this cluster.name but a different secret", "from", from.Addr())
		}
	}
}

// handleDatagram passes a datagram to the state machines. It wakes no goroutine, so datagrams
// cannot drive the call rate.
func (f *Finder) handleDatagram(datagram []byte) (verdict Verdict) {
	keys := f.beaconKeys()
	f.withLock(func(now time.Duration) {
		addr, hint, v := f.beacons.Receive(datagram, keys)
		verdict = v
		if v == Accepted {
			f.core.Suggest(now, addr, hint)
		}
	})
	return verdict
}
