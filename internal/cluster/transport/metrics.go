package transport

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics collects counters that are maintained where the events occur. The "peer" label is a node
// ID, and a peer's metrics disappear when it is removed.
type metrics struct {
	t              *Transport
	noPeer         [len(classes)]atomic.Uint64
	rejected       [lastVerdict + 1]atomic.Uint64 // rejected by this node
	rejectedByPeer [lastVerdict + 1]atomic.Uint64 // rejected by peers
	bad            [len(badReasons)]atomic.Uint64
}

var (
	descSent       = desc("scribe_transport_sent_bytes_total", "Bytes written to peers.", "peer", "class")
	descSentFrames = desc("scribe_transport_sent_frames_total", "Messages, requests and bulk payloads written to peers.", "peer", "class")
	descReceived   = desc("scribe_transport_received_bytes_total", "Bytes read from peers.", "peer", "class")
	descFrames     = desc("scribe_transport_received_frames_total", "Messages, requests and bulk payloads read from peers.", "peer", "class")
	descDropped    = desc("scribe_transport_dropped_frames_total", "Frames that were not sent.", "peer", "class", "reason")
	descConnects   = desc("scribe_transport_connects_total", "Connections to peers that were opened.", "peer", "class")
	descQueue      = desc("scribe_transport_queue_bytes", "Bytes queued for peers.", "peer", "class")
	descConnected  = desc("scribe_transport_connected", "1 while this node has a connection to the peer.", "peer", "class")
	descRefused    = desc("scribe_transport_refused_total", "Connections that this node rejected.", "reason")
	descRefusing   = desc("scribe_transport_refused_by_peer_total", "Connections from this node that a peer rejected.", "reason")
	descBad        = desc("scribe_transport_bad_frames_total", "Invalid frames, each of which closed its connection.", "reason")
	descInbound    = desc("scribe_transport_accepted_connections", "Open inbound connections from peers.")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

func (m *metrics) register(t *Transport) error {
	m.t = t
	if t.o.Registerer == nil {
		return nil
	}
	if err := t.o.Registerer.Register(m); err != nil {
		return fmt.Errorf("transport: register metrics: %w", err)
	}
	return nil
}

func (m *metrics) unregister() {
	if m.t.o.Registerer != nil {
		m.t.o.Registerer.Unregister(m)
	}
}

// countRejection counts a rejected handshake.
func (m *metrics) countRejection(no *rejectedError) {
	if no.byPeer {
		m.rejectedByPeer[no.reason].Add(1)
	} else {
		m.rejected[no.reason].Add(1)
	}
}

// badFrame counts err if it is a *frameError.
func (m *metrics) badFrame(err error) {
	var bad *frameError
	if !errors.As(err, &bad) {
		return
	}
	for i, r := range badReasons {
		if r == bad.reason {
			m.bad[i].Add(1)
		}
	}
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descSent, descSentFrames, descReceived, descFrames, descDropped, descConnects, descQueue, descConnected,
		descRefused, descRefusing, descBad, descInbound,
		descRoundTrip, descVariation, descLinkBroken, descLinkSent, descLinkReceived, descPlain, descExcess, descThrottled,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	value := func(d *prometheus.Desc, t prometheus.ValueType, v uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, t, float64(v), labels...)
	}
	table := m.t.peerTable()
	for _, id := range sortedIDs(table) {
		p := table[id]
		p.linkStats().collect(ch)
		peer := strconv.FormatUint(id, 10)
		for i, c := range classes {
			s, class := p.streams[i], c.String()
			_, queued := s.queue.load()
			var up uint64
			if s.isConnected() {
				up = 1
			}
			value(descSent, prometheus.CounterValue, s.sent.bytes.Load(), peer, class)
			value(descSentFrames, prometheus.CounterValue, s.sent.frames.Load(), peer, class)
			value(descReceived, prometheus.CounterValue, p.received[i].bytes.Load(), peer, class)
			value(descFrames, prometheus.CounterValue, p.received[i].frames.Load(), peer, class)
			value(descConnects, prometheus.CounterValue, s.connects.Load(), peer, class)
			value(descQueue, prometheus.GaugeValue, uint64(queued), peer, class)
			value(descConnected, prometheus.GaugeValue, up, peer, class)
			for r := dropFull; r < dropReasons; r++ {
				value(descDropped, prometheus.CounterValue, s.dropped[r].Load(), peer, class, r.String())
			}
		}
	}
	for i, c := range classes {
		value(descDropped, prometheus.CounterValue, m.noPeer[i].Load(), "none", c.String(), dropPeer.String())
	}
	for r := rejectedMagic; r <= lastVerdict; r++ {
		value(descRefused, prometheus.CounterValue, m.rejected[r].Load(), r.String())
		value(descRefusing, prometheus.CounterValue, m.rejectedByPeer[r].Load(), r.String())
	}
	for i, r := range badReasons {
		value(descBad, prometheus.CounterValue, m.bad[i].Load(), string(r))
	}
	value(descInbound, prometheus.GaugeValue, uint64(m.t.inboundCount()))
}
