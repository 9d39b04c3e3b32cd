package transport

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// probeBytes is the payload size of a probe and its echo: the connection's age when the probe was
// sent, in nanoseconds.
const probeBytes = 8

// Link describes the link to one peer. Its counters start when the node becomes a peer.
type Link struct {
	Peer      uint64
	Region    string // as set by SetPeers
	Connected bool   // messages reach the peer
	// RoundTrip and Variation are the smoothed mean and mean deviation of the round-trip time. Both
	// are 0 while disconnected, before the first echo, and for a peer without a region.
	RoundTrip, Variation time.Duration
	Broken               uint64 // established connections of any class that have closed
	SentBytes            uint64 // bytes on the wire
	ReceivedBytes        uint64

	// The remaining fields are counted only for a peer in another region.
	PlainBytes  uint64        // sent, before compression
	ExcessBytes uint64        // sent beyond Regions.BytesPerSecond
	Throttled   time.Duration // total time that its connections waited for that limit
}

// Links returns the link statistics of each peer, by ascending ID.
func (t *Transport) Links() []Link {
	table := t.peerTable()
	links := make([]Link, 0, len(table))
	for _, id := range sortedIDs(table) {
		links = append(links, table[id].linkStats())
	}
	return links
}

func (p *peer) linkStats() Link {
	q := Link{Peer: p.id, Region: p.placement().region}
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

// roundTrip smooths samples as TCP does (RFC 6298 §2), except that the variation starts at 0
// because it does not set a timeout.
type roundTrip struct{ mean, variation time.Duration }

func (r *roundTrip) add(sample time.Duration) {
	if r.mean == 0 {
		r.mean = sample
		return
	}
	r.variation += ((sample - r.mean).Abs() - r.variation) / 4
	r.mean += (sample - r.mean) / 8
}

// sendProbe requests an echo from a peer with a region. Pongs cannot be used to measure the round
// trip, because the peer also sends them without a ping while it is receiving a frame.
func (s *stream) sendProbe(w *writer, l *link) error {
	if s.class != Messages || s.peer.placement().region == "" {
		return nil
	}
	return w.writePayload(kindProbe, binary.BigEndian.AppendUint64(nil, uint64(time.Since(l.opened))))
}

// recordEcho records a round-trip sample. It ignores an echo that cannot match a probe on this
// connection.
func (s *stream) recordEcho(l *link, payload []byte) {
	age := time.Since(l.opened)
	if len(payload) != probeBytes || binary.BigEndian.Uint64(payload) > uint64(age) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.trip.add(age - time.Duration(binary.BigEndian.Uint64(payload)))
}

// The label is not "region", because Prometheus often attaches that label to the scraped node.
var (
	descRoundTrip    = desc("scribe_transport_link_round_trip_seconds", "Smoothed round trip to a peer, while it is connected.", "peer", "peer_region")
	descVariation    = desc("scribe_transport_link_variation_seconds", "Mean deviation of the round trip to a peer.", "peer", "peer_region")
	descLinkBroken   = desc("scribe_transport_link_broken_total", "Established connections to a peer that have closed.", "peer", "peer_region")
	descLinkSent     = desc("scribe_transport_link_sent_bytes_total", "Bytes written to a peer that has a region.", "peer", "peer_region")
	descLinkReceived = desc("scribe_transport_link_received_bytes_total", "Bytes read from a peer that has a region.", "peer", "peer_region")
	descPlain        = desc("scribe_transport_link_plain_bytes_total", "Bytes for a peer in another region, before compression.", "peer", "peer_region")
	descExcess       = desc("scribe_transport_link_excess_bytes_total",
		"Bytes that could not be delayed and were sent in excess of regions.bytes_per_second.", "peer", "peer_region")
	descThrottled = desc("scribe_transport_link_throttled_seconds_total",
		"Time that sends waited for the rate limit regions.bytes_per_second.", "peer", "peer_region")
)

// collect emits the metrics of a link to a peer that has a region.
func (q Link) collect(ch chan<- prometheus.Metric) {
	if q.Region == "" {
		return
	}
	value := func(d *prometheus.Desc, t prometheus.ValueType, v float64) {
		// fails if the region is not valid UTF-8
		if m, err := prometheus.NewConstMetric(d, t, v, strconv.FormatUint(q.Peer, 10), q.Region); err == nil {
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
