package transport

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Regions configures traffic to members in other regions. It has no effect if either side has no
// region.
type Regions struct {
	Own string
	// Compress enables compression of all frames except secrets.
	Compress bool
	// BytesPerSecond limits the compressed traffic to each other region, or is 0 for no limit. All
	// frames count, but only Entries and Bulk traffic to learners is delayed. Heartbeats and
	// anything that a commit may need are never delayed.
	BytesPerSecond int64
}

// A placement is a peer's region and role.
type placement struct {
	region  string
	far     bool   // the region differs from this node's
	learner bool   // no commit waits for it
	meter   *meter // the region's rate limit; nil if there is none
}

func (p *peer) placement() placement {
	if at := p.location.Load(); at != nil {
		return *at
	}
	return placement{}
}

// placementOf returns a member's placement. A meter lives as long as its region has a peer. The
// caller must hold t.mu.
func (t *Transport) placementOf(m raft.Member) *placement {
	o := t.o.Regions
	at := &placement{region: m.Region, far: o.Own != "" && m.Region != "" && m.Region != o.Own, learner: m.Role == raft.Learner}
	if !at.far || o.BytesPerSecond <= 0 {
		return at
	}
	for _, p := range t.peerTable() {
		if other := p.placement(); other.region == at.region {
			at.meter = other.meter
			return at
		}
	}
	at.meter = newMeter(o.BytesPerSecond, t.o.Keepalive)
	return at
}

// A farWriter sits between a writer and its connection once the peer is known to be in another
// region. It compresses and then rate limits.
type farWriter struct {
	ctx        context.Context // the stream's context
	s          *stream
	conn       net.Conn
	compressor *compressor // nil if compression is off
	secret     bool        // a secret is being written
}

// maybeEnableFar installs a farWriter if the peer is in another region. The region often becomes
// known only after the connection has opened.
func (s *stream) maybeEnableFar(ctx context.Context, w *writer, l *link) error {
	if w.far != nil || !s.peer.placement().far {
		return nil
	}
	w.far = &farWriter{ctx: ctx, s: s, conn: l.conn}
	if !s.t.o.Regions.Compress {
		return nil
	}
	if err := w.writePayload(kindCompress, nil); err != nil {
		return err
	}
	err := w.flush()
	w.far.compressor = new(compressor)
	return err
}

// writeSecret writes a secret separately and uncompressed, because compressed lengths leak
// information even through TLS.
func (w *writer) writeSecret(p []byte) error {
	if err := w.flush(); err != nil {
		return err
	}
	if w.far != nil {
		w.far.secret = true
		defer func() { w.far.secret = false }()
	}
	if err := w.writePayload(kindSecret, p); err != nil {
		return err
	}
	return w.flush()
}

// write writes frames, or parts of them.
func (f *farWriter) write(buffers ...[]byte) (err error) {
	for _, b := range buffers {
		for plain := range slices.Chunk(b, chunkBytes) {
			wire := plain
			if f.compressor != nil {
				if wire, err = f.compressor.encodeChunk(plain, f.secret || !f.s.peer.placement().far); err != nil {
					return err
				}
			}
			if err := f.sendMetered(wire); err != nil {
				return err
			}
			f.s.plain.Add(uint64(len(plain)))
		}
	}
	return nil
}

// sendMetered writes bytes subject to the rate limit. It reloads the placement for each slice,
// because a learner may be promoted meanwhile.
func (f *farWriter) sendMetered(b []byte) error {
	for len(b) > 0 {
		at, n := f.s.peer.placement(), len(b)
		switch {
		case at.meter == nil:
		case at.learner && f.s.class != Messages:
			n = min(n, at.meter.sliceBytes)
			if err := f.wait(at.meter.reserveSlice(time.Now(), n)); err != nil {
				return err
			}
		default:
			f.recordExcess(at.region, at.meter.chargeNow(time.Now(), n))
		}
		n, err := f.conn.Write(b[:n])
		f.s.sent.bytes.Add(uint64(n))
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func (f *farWriter) wait(d time.Duration) error {
	if d == 0 {
		return nil
	}
	f.s.throttled.Add(int64(d))
	select {
	case <-time.After(d):
		return nil
	case <-f.ctx.Done():
		return f.ctx.Err()
	}
}

// recordExcess counts and logs bytes sent beyond the limit.
func (f *farWriter) recordExcess(region string, bytes int) {
	if bytes == 0 {
		return
	}
	f.s.excess.Add(uint64(bytes))
	if t := f.s.t; t.quiet.allow("exceeded " + region) {
		t.o.Logger.Warn("traffic to a region exceeds regions.bytes_per_second, because heartbeats, small "+
			"requests and traffic to voters are never delayed; raise the limit or write less", "peer_region", region, "bytes_per_second", t.o.Regions.BytesPerSecond)
	}
}
