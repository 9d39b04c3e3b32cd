package transport

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Regions say how this node sends to members of other regions. Nothing of it applies where either side has no region.
type Regions struct {
	Own string
	// Compress has all frames compressed but secrets.
	Compress bool
	// BytesPerSecond bounds what goes to each other region, after compression; 0 is no bound. All frames count, but only Entries and Bulk
	// to learners wait: no heartbeat does, and nothing that a commit may need.
	BytesPerSecond int64
}

// place is where a peer stands.
type place struct {
	region  string
	far     bool   // the region is another than this node's
	learner bool   // no commit waits for it
	meter   *meter // of the region; nil without a bound
}

func (p *peer) place() place {
	if at := p.where.Load(); at != nil {
		return *at
	}
	return place{}
}

// placeOf returns the place of a member. A meter lives as long as a peer of its region. The caller holds t.mu.
func (t *Transport) placeOf(m raft.Member) *place {
	o := t.o.Regions
	at := &place{region: m.Region, far: o.Own != "" && m.Region != "" && m.Region != o.Own, learner: m.Role == raft.Learner}
	if !at.far || o.BytesPerSecond <= 0 {
		return at
	}
	for _, p := range t.table() {
		if other := p.place(); other.region == at.region {
			at.meter = other.meter
			return at
		}
	}
	at.meter = newMeter(o.BytesPerSecond, t.o.Keepalive)
	return at
}

// farWriter stands between a writer and its connection once the peer is known to be in another region. It compresses, then meters.
type farWriter struct {
	ctx        context.Context // of the stream
	s          *stream
	conn       net.Conn
	compressor *compressor // nil: frames go as they are
	secret     bool        // a secret is being written
}

// goFar gives the writer a farWriter when that is due. A connection is often older than the news of its peer's region.
func (s *stream) goFar(ctx context.Context, w *writer, l *link) error {
	if w.far != nil || !s.peer.place().far {
		return nil
	}
	w.far = &farWriter{ctx: ctx, s: s, conn: l.conn}
	if !s.t.o.Regions.Compress || l.level < levelRegions {
		return nil
	}
	if err := w.payload(kindCompress, nil); err != nil {
		return err
	}
	err := w.flush()
	w.far.compressor = new(compressor)
	return err
}

// secret writes a secret apart from other frames, and uncompressed: the length of what is compressed shows even through TLS.
func (w *writer) secret(p []byte) error {
	if err := w.flush(); err != nil {
		return err
	}
	if w.far != nil {
		w.far.secret = true
		defer func() { w.far.secret = false }()
	}
	if err := w.payload(kindSecret, p); err != nil {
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
				if wire, err = f.compressor.chunk(plain, f.secret || !f.s.peer.place().far); err != nil {
					return err
				}
			}
			if err := f.send(wire); err != nil {
				return err
			}
			f.s.plain.Add(uint64(len(plain)))
		}
	}
	return nil
}

// send writes bytes as the meter lets them go. The place is read anew for each slice: a learner may be given a vote meanwhile.
func (f *farWriter) send(b []byte) error {
	for len(b) > 0 {
		at, n := f.s.peer.place(), len(b)
		switch {
		case at.meter == nil:
		case at.learner && f.s.class != Messages:
			n = min(n, at.meter.sliceBytes)
			if err := f.wait(at.meter.book(time.Now(), n)); err != nil {
				return err
			}
		default:
			f.exceeded(at.region, at.meter.charge(time.Now(), n))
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

// exceeded counts and logs bytes that went beyond the bound.
func (f *farWriter) exceeded(region string, bytes int) {
	if bytes == 0 {
		return
	}
	f.s.excess.Add(uint64(bytes))
	if t := f.s.t; t.quiet.allow("exceeded " + region) {
		t.o.Logger.Warn("more than regions.bytes_per_second goes to a region, since heartbeats, small requests and all that is for "+
			"voters never wait; raise it, or write less", "peer_region", region, "bytes_per_second", t.o.Regions.BytesPerSecond)
	}
}
