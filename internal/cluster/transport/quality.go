package transport

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// levelRegions is the Options.Level from which on a peer takes the frames that serve regions. They go only to a peer with a region,
// which no member has before its whole cluster speaks that level.
const levelRegions = 4

// probeBytes is the payload of a probe and of its echo: the age of the connection when the probe left, in nanoseconds.
const probeBytes = 8

// Link is the quality of the line to one peer. Its counts begin when the node becomes a peer.
type Link struct {
	Peer      uint64
	Region    string // as SetPeers says
	Connected bool   // messages reach the peer
	// RoundTrip and Variation are the smoothed mean and mean deviation of what a heartbeat takes there and back. Both are 0 without a
	// connection, before its first echo, and for a peer without a region.
	RoundTrip, Variation time.Duration
	Broken               uint64 // connections to the peer that were open and have ended, of all classes
	SentBytes            uint64 // of frames as they are on the wire
	ReceivedBytes        uint64

	// The rest is counted only for a peer in another region.
	PlainBytes  uint64        // sent, before compression
	ExcessBytes uint64        // sent beyond Regions.BytesPerSecond
	Throttled   time.Duration // the sum of its connections' waits for that bound
}

// Links tells the quality of the line to each peer, by ascending id.
func (t *Transport) Links() []Link {
	table := t.table()
	links := make([]Link, 0, len(table))
	for _, id := range ids(table) {
		links = append(links, table[id].quality())
	}
	return links
}

func (p *peer) quality() Link {
	q := Link{Peer: p.id, Region: p.place().region}
	for i, s := range p.streams {
		q.Broken += s.breaks.Load()
		q.PlainBytes += s.plain.Load()
		q.ExcessBytes += s.excess.Load()
		q.Throttled += time.Duration(s.throttled.Load())
		q.SentBytes += s.sent.bytes.Load()
		q.ReceivedBytes += p.received[i].bytes.Load()
	}
	s := p.stream(Messages)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link != nil {
		q.Connected, q.RoundTrip, q.Variation = true, s.link.trip.mean, s.link.trip.variation
	}
	return q
}

// roundTrip smooths samples as TCP does (RFC 6298 §2), except that the variation begins at 0: it sets no timeout here.
type roundTrip struct{ mean, variation time.Duration }

func (r *roundTrip) add(sample time.Duration) {
	if r.mean == 0 {
		r.mean = sample
		return
	}
	r.variation += ((sample - r.mean).Abs() - r.variation) / 4
	r.mean += (sample - r.mean) / 8
}

// probe asks for an echo, where the peer gives one. A pong cannot serve for that: pongs also come unasked, within frames.
func (s *stream) probe(w *writer, l *link) error {
	if s.class != Messages || l.level < levelRegions || s.peer.place().region == "" {
		return nil
	}
	return w.payload(kindProbe, binary.BigEndian.AppendUint64(nil, uint64(time.Since(l.opened))))
}

// echoed takes the sample of an echo. One that no probe of this connection can have caused is ignored.
func (s *stream) echoed(l *link, payload []byte) {
	age := time.Since(l.opened)
	if len(payload) != probeBytes || binary.BigEndian.Uint64(payload) > uint64(age) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.trip.add(age - time.Duration(binary.BigEndian.Uint64(payload)))
}

// The label is not "region", which Prometheus often attaches for the node that it scrapes.
var (
	byRegion = []string{"peer", "peer_region"}

	descRoundTrip    = desc("link_round_trip_seconds", "Smoothed round trip to a peer, while it is connected.", byRegion...)
	descVariation    = desc("link_variation_seconds", "Mean deviation of the round trip to a peer.", byRegion...)
	descLinkBroken   = desc("link_broken_total", "Connections to a peer that were open and have ended.", byRegion...)
	descLinkSent     = desc("link_sent_bytes_total", "Bytes written to a peer that has a region.", byRegion...)
	descLinkReceived = desc("link_received_bytes_total", "Bytes read from a peer that has a region.", byRegion...)
	descPlain        = desc("link_plain_bytes_total", "Bytes for a peer in another region, before compression.", byRegion...)
	descExcess       = desc("link_excess_bytes_total", "Bytes that could not wait, and went beyond regions.bytes_per_second.", byRegion...)
	descThrottled    = desc("link_throttled_seconds_total", "Time that connections waited for regions.bytes_per_second.", byRegion...)
)

// collect gives the metrics of a link to a peer that has a region.
func (q Link) collect(ch chan<- prometheus.Metric) {
	if q.Region == "" {
		return
	}
	value := func(d *prometheus.Desc, t prometheus.ValueType, v float64) {
		if m, err := prometheus.NewConstMetric(d, t, v, strconv.FormatUint(q.Peer, 10), q.Region); err == nil { // else it is no UTF-8
			ch <- m
		}
	}
	if q.RoundTrip > 0 {
		value(descRoundTrip, prometheus.GaugeValue, q.RoundTrip.Seconds())
		value(descVariation, prometheus.GaugeValue, q.Variation.Seconds())
	}
	value(descLinkBroken, prometheus.CounterValue, float64(q.Broken))
	value(descLinkSent, prometheus.CounterValue, float64(q.SentBytes))
	value(descLinkReceived, prometheus.CounterValue, float64(q.ReceivedBytes))
	value(descPlain, prometheus.CounterValue, float64(q.PlainBytes))
	value(descExcess, prometheus.CounterValue, float64(q.ExcessBytes))
	value(descThrottled, prometheus.CounterValue, q.Throttled.Seconds())
}
