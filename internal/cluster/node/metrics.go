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
	backfillFailures prometheus.Counter
	filterMismatches prometheus.Counter
	erasureFailures  prometheus.Counter
}

func newMetrics() *metrics {
	m := &metrics{
		batchSize: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_node_proposal_batch_size",
			Help: "Number of writes per Raft proposal batch.", Buckets: prometheus.ExponentialBuckets(1, 2, 11)}),
		commitSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_node_log_write_seconds",
			Help: "Time to make one group of entries durable.", Buckets: prometheus.ExponentialBuckets(0.0001, 2, 14)}),
	}
	m.set.Add(m.batchSize, m.commitSeconds)
	counter := m.set.Counter
	m.forwarded = counter("scribe_node_forwarded_writes_total", "Writes forwarded to the leader.")
	m.droppedForwards = counter("scribe_node_dropped_forwards_total",
		"Batches of forwarded writes dropped as duplicates or as too old to deduplicate.")
	m.lostResponses = counter("scribe_node_lost_answers_total",
		"Responses to forwarded writes that could not be sent to the waiting node.")
	m.badRequests = counter("scribe_node_bad_requests_total", "Malformed requests from peers that were dropped.")
	m.droppedFrames = counter("scribe_node_dropped_frames_total",
		"Messages and requests from peers dropped because the inbox was full.")
	m.rejectedMessages = counter("scribe_node_refused_messages_total",
		"Raft messages rejected because they came from another cluster or a removed or replaced "+
			"member, or were out of range.")
	m.diskRejections = counter("scribe_node_disk_refused_writes_total",
		"Writes that this node rejected as the leader for lack of disk space.")
	m.backfillFailures = counter("scribe_index_backfill_failures_total",
		"Attempts to index existing documents that failed on this node as the leader. They are retried.")
	m.replaced = counter("scribe_members_replaced_total",
		"Removals that this node proposed because a member was unreachable for cluster.replace_after.")
	m.erasureFailures = counter("scribe_erasure_failures_total",
		"Failed attempts by this node to complete an erasure, or to open or clean up the store of"+
			" encryption keys. They are retried.")
	m.filterMismatches = counter("scribe_node_filter_mismatches_total",
		"Key filters that this node rebuilt because a majority of voters has another root. Check "+
			"the node's memory and disk.")
	m.regionTransfers = counter("scribe_region_transfers_total",
		"Leadership transfers that this node started to move the leader to a region in regions.preferred.")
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
	for _, c := range n.owners.collectors() {
		m.set.Add(c)
	}
	gauge("scribe_signing_key_holders",
		"Running voters that hold the newest signing key. 0 if unknown, as it is without a leader.", func() float64 {
			return float64(n.keyHolders.status().Voters)
		})
	gauge("scribe_node_queued_writes", "Writes queued for the Raft loop.", func() float64 {
		return float64(n.queue.count.Load())
	})
	gauge("scribe_node_queued_write_bytes", "Size in bytes of the writes queued for the Raft loop.", func() float64 {
		return float64(n.queue.bytes.Load())
	})
	gauge("scribe_node_applied_index", "Raft index of the last applied entry.", func() float64 {
		return float64(n.applied.index.Load())
	})
	gauge("scribe_index_rows", "Rows of the existing indexes.", func() (rows float64) {
		for _, x := range n.ledger.Indexes().All() {
			rows += float64(x.Rows)
		}
		return rows
	})
	gauge("scribe_index_backfill_remaining_entries",
		"Entries that existed when an index was added and are not yet indexed, summed over the indexes.",
		func() (entries float64) {
			for _, x := range n.ledger.Indexes().All() {
				entries += float64(x.Added - x.Backfilled)
			}
			return entries
		})
	gauge("scribe_erasure_pending", "Committed erasures whose encryption keys are not yet confirmed as destroyed.", func() float64 {
		return float64(len(n.ledger.Erasure().Pending))
	})
	gauge("scribe_erasure_cached_subjects", "Subjects whose encryption keys are in this node's memory.", func() float64 {
		if n.subjects == nil {
			return 0
		}
		return float64(n.subjects.Cached())
	})
	gauge("scribe_node_term", "Current Raft term.", func() float64 { return float64(n.status.Load().Term) })
	gauge("scribe_node_relay",
		"ID of the member that relays entries to this node, or 0 if the leader sends them directly.",
		func() float64 { return float64(n.status.Load().Relay) })
	m.set.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "scribe_node_relayed_entries_total",
		Help: "Log entries that this node has relayed within its region."}, func() float64 { return float64(n.status.Load().Relayed) }))
	gauge("scribe_node_ready", "1 when this node has a leader and has caught up.", func() float64 {
		if n.health.isReady() {
			return 1
		}
		return 0
	})
	gauge("scribe_node_disk_full", "1 while free disk space is below the reserve or the log cannot allocate space.",
		func() float64 {
			if n.disk.logFull.Load() || n.space.low.Load() {
				return 1
			}
			return 0
		})
	gauge("scribe_node_out_of_descriptors",
		"1 while the node cannot open files because too many are open.", func() float64 {
			if n.descriptors.exhausted.Load() {
				return 1
			}
			return 0
		})
	gauge("scribe_node_disk_free_bytes",
		"Free space on the data directory's file system, or within a quota that the node has "+
			"reached; 0 if unknown. It is measured about once per second.",
		func() float64 { return float64(n.space.free.Load()) })
	gauge("scribe_node_disk_reserve_bytes", "Bytes that must be free for client writes to be accepted.",
		func() float64 { return float64(n.space.reserve.Load()) })
	gauge("scribe_disk_size_bytes", "Size of the data directory's file system.",
		func() float64 { return float64(n.space.lastUsage().TotalBytes) })
	gauge("scribe_disk_unevictable_bytes",
		"Used space of the data directory's file system that the watermark cannot free: meta "+
			"tails as far as they cannot be thinned, pinned segments, the log, caches and other "+
			"programs' files. Without a watermark, all segments count too. A running compaction's "+
			"files never count.",
		func() float64 { return float64(n.space.lastUsage().UnevictableBytes) })
	gauge("scribe_clock_offset_seconds",
		"How far this node's clock is ahead of the cluster's time; 0 while they agree.",
		func() float64 { return n.Clock().Offset().Seconds() })
	gauge("scribe_clock_ledger_ahead_seconds", "How far the time of the newest entry is ahead of the cluster's time.",
		func() float64 { return n.Clock().LedgerAhead().Seconds() })
	gauge("scribe_clock_compared_members", "Number of other voters whose clocks this node compares with its own.",
		func() float64 { return float64(n.Clock().Others) })
	n.registerExpiryMetrics()
	m.set.MustRegister(n.opts.Registerer)
}
