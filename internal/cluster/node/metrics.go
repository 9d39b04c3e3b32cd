package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/raft"
)

// metrics holds the collectors that the components update.
type metrics struct {
	set           metricset.Set
	batchSize     prometheus.Histogram
	commitSeconds prometheus.Histogram

	forwarded        prometheus.Counter
	droppedForwards  prometheus.Counter
	lostResponses    prometheus.Counter
	badRequests      prometheus.Counter
	droppedFrames    prometheus.Counter
	rejectedMessages prometheus.Counter
	replaced         prometheus.Counter
	regionTransfers  prometheus.Counter
	diskRejections   prometheus.Counter
}

func newMetrics() *metrics {
	m := &metrics{
		batchSize: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_node_proposal_batch_size",
			Help: "Writes proposed to raft at once.", Buckets: prometheus.ExponentialBuckets(1, 2, 11)}),
		commitSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_node_log_write_seconds",
			Help: "Time to make one group of entries durable.", Buckets: prometheus.ExponentialBuckets(0.0001, 2, 14)}),
	}
	m.set.Add(m.batchSize, m.commitSeconds)
	counter := m.set.Counter
	m.forwarded = counter("scribe_node_forwarded_writes_total", "Writes that were sent on to the leader.")
	m.droppedForwards = counter("scribe_node_dropped_forwards_total",
		"Batches of forwarded writes that were repeats, or came too late to tell, and were dropped.")
	m.lostResponses = counter("scribe_node_lost_answers_total",
		"Outcomes of forwarded writes that could not be sent to the node that waits for them.")
	m.badRequests = counter("scribe_node_bad_requests_total", "Requests of peers that were malformed and were dropped.")
	m.droppedFrames = counter("scribe_node_dropped_frames_total",
		"Messages and requests of peers that were dropped, for want of room.")
	m.rejectedMessages = counter("scribe_node_refused_messages_total",
		"Raft messages of peers that were refused: of another cluster, of a removed or replaced member, out of range.")
	m.diskRejections = counter("scribe_node_disk_refused_writes_total",
		"Writes that this node, as the leader, refused for want of disk space.")
	m.replaced = counter("scribe_members_replaced_total", "Removals of dead members that this node has proposed, by cluster.replace_after.")
	m.regionTransfers = counter("scribe_region_transfers_total", "Transfers of the lead that this node has begun, by regions.preferred.")
	return m
}

// registerMetrics adds the gauges that read the components' state, and registers all collectors.
func (n *Node) registerMetrics() {
	m, gauge := n.metrics, n.metrics.set.GaugeFunc
	m.set.Add(regions.NewMetrics(n.opts.Region, n.reporter.regionView))
	m.set.Add(membership.NewMetrics(func() raft.Membership {
		if st := n.status.Load(); st != nil && !st.Removed {
			return st.Members
		}
		return raft.Membership{}
	}, &n.detector, n.net.levels()))
	gauge("scribe_node_queued_writes", "Writes that wait for the raft loop.", func() float64 {
		return float64(n.queue.count.Load())
	})
	gauge("scribe_node_queued_write_bytes", "Bytes of writes that wait for the raft loop.", func() float64 {
		return float64(n.queue.bytes.Load())
	})
	gauge("scribe_node_applied_index", "Raft index of the last applied entry.", func() float64 {
		return float64(n.applied.index.Load())
	})
	gauge("scribe_node_term", "Current raft term.", func() float64 { return float64(n.status.Load().Term) })
	gauge("scribe_node_relay", "Id of the member that passes entries on to this one; 0 when the leader sends them.",
		func() float64 { return float64(n.status.Load().Relay) })
	m.set.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "scribe_node_relayed_entries_total",
		Help: "Entries of the log that this node has passed on within its region."}, func() float64 { return float64(n.status.Load().Relayed) }))
	gauge("scribe_node_ready", "1 when this node has a leader and has caught up.", func() float64 {
		if n.health.isReady() {
			return 1
		}
		return 0
	})
	gauge("scribe_node_disk_full", "1 while less than the reserve is free on the disk, or the log finds no space.",
		func() float64 {
			if n.disk.logFull.Load() || n.space.low.Load() {
				return 1
			}
			return 0
		})
	gauge("scribe_node_out_of_descriptors", "1 while the node cannot open files because too many are open.", func() float64 {
		if n.descriptors.exhausted.Load() {
			return 1
		}
		return 0
	})
	gauge("scribe_node_disk_free_bytes", "Bytes free on the data directory's file system, as of about a second ago.",
		func() float64 { return float64(n.space.free.Load()) })
	gauge("scribe_node_disk_reserve_bytes", "Bytes that must be free for clients' writes to be taken.",
		func() float64 { return float64(n.space.reserve.Load()) })
	gauge("scribe_clock_offset_seconds", "How far this node's clock is ahead of the cluster's time; 0 while they agree.",
		func() float64 { return n.Clock().Offset().Seconds() })
	gauge("scribe_clock_ledger_ahead_seconds", "How far the time of the newest entry is ahead of the cluster's time.",
		func() float64 { return n.Clock().LedgerAhead().Seconds() })
	gauge("scribe_clock_compared_members", "Other voters whose clocks this node compares its own with.",
		func() float64 { return float64(n.Clock().Others) })
	m.set.MustRegister(n.opts.Registerer)
}
