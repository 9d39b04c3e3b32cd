package ledger

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
)

// metrics holds a ledger's metrics. Gauges read the ledger when scraped, so they add no cost to
// writes.
type metrics struct {
	metricset.Set
	flushSeconds  prometheus.Histogram
	flushedBytes  prometheus.Counter
	flushFailures prometheus.Counter
	writeDelays   prometheus.Counter
	delaySeconds  prometheus.Counter

	compactions, compactRead, compactWritten, compactFailures prometheus.Counter
	compactAbandoned                                          prometheus.Counter
	compactSeconds                                            prometheus.Histogram

	evictions, fetches, applyStalls           prometheus.Counter
	filtersBuilt, filterFailures, lookupPages prometheus.Counter
	keyIndexFailures                          prometheus.Counter
	extracts                                  prometheus.Counter
	trees, treeEntries                        prometheus.Counter
}

func newMetrics(l *Ledger, r prometheus.Registerer) *metrics {
	m := &metrics{
		flushSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_ledger_flush_seconds",
			Help: "Time to build one segment from a sealed memtable.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 9)}),
		compactSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_ledger_compaction_seconds",
			Help: "Time to build one segment by compacting others.", Buckets: prometheus.ExponentialBuckets(0.01, 4, 10)}),
	}
	m.flushedBytes = m.Counter("scribe_ledger_flushed_bytes_total", "Segment bytes written by flushes.")
	m.flushFailures = m.Counter("scribe_ledger_flush_failures_total", "Flush steps that failed and were retried.")
	m.compactions = m.Counter("scribe_ledger_compactions_total",
		"Compacted segments installed in place of their inputs.")
	m.compactRead = m.Counter("scribe_ledger_compaction_read_bytes_total", "Bytes of segment files read by compaction.")
	m.compactWritten = m.Counter("scribe_ledger_compaction_written_bytes_total", "Bytes of segment files written by compaction.")
	m.compactFailures = m.Counter("scribe_ledger_compaction_failures_total", "Compaction steps that failed and were retried.")
	m.compactAbandoned = m.Counter("scribe_ledger_compactions_abandoned_total", "Stuck compactions that the leader has abandoned.")
	m.writeDelays = m.Counter("scribe_ledger_write_delays_total",
		"Writes delayed because the flusher is behind.")
	m.delaySeconds = m.Counter("scribe_ledger_write_delay_seconds_total",
		"Total delay imposed on writes because the flusher is behind.")
	m.evictions = m.Counter("scribe_ledger_evictions_total",
		"Segments whose local file was evicted in favor of the object.")
	m.fetches = m.Counter("scribe_ledger_fetches_total",
		"Evicted segments whose file was downloaded again.")
	m.applyStalls = m.Counter("scribe_ledger_apply_stalls_total",
		"Times that a committed write waited because its preconditions could not be read from the object store.")
	m.trees = m.Counter("scribe_ledger_trees_total",
		"In-memory trees built for proofs. Each adds one entry with its root to the ledger.")
	m.treeEntries = m.Counter("scribe_ledger_tree_entries_total",
		"Entries hashed into in-memory trees. An entry counts again each time its tree is merged into a new one.")
	m.extracts = m.Counter("scribe_ledger_extracts_total", "Extracts that this node has recorded for proofs.")
	m.filtersBuilt = m.Counter("scribe_ledger_filters_built_total", "Key filter files built.")
	m.filterFailures = m.Counter("scribe_ledger_filter_failures_total",
		"Key filter files that could not be built or read. They are built again, and proofs read "+
			"the segment meanwhile.")
	m.lookupPages = m.Counter("scribe_ledger_lookup_pages_total",
		"Pages of key filters and of the key index that lookups have read from the local disk.")
	m.keyIndexFailures = m.Counter("scribe_ledger_key_index_failures_total",
		"Files of the key index and digest lists that could not be built or read. They are built "+
			"again, and lookups ask the filters meanwhile.")
	m.GaugeFunc("scribe_ledger_key_index_segments", "Segments that the key index covers.", func() float64 { return float64(l.IndexedSegments()) })
	m.GaugeFunc("scribe_ledger_filters", "Segments whose key filter file is ready.", func() float64 { return float64(len(l.FilterRoots())) })
	m.Add(m.flushSeconds, m.compactSeconds)
	m.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "scribe_ledger_read_entries_total",
		Help: "Entries that reads have visited in memtables, segments and their subject indexes, " +
			"whether returned or skipped. Includes the lookups of writes and of index builds, but not" +
			" the scans of flushes, compactions, scrubs and key filter builds. It may lack 3% of a " +
			"long scan."},
		func() float64 { return float64(l.visits.Load()) }))
	m.addState(l)
	m.addBlockCache(l.cache)
	m.addResidentBudget(l.segments.budget)
	m.addSeqCopies(l.segments.copies)
	m.MustRegister(r)
	return m
}

// addState adds the gauges for the ledger's state.
func (m *metrics) addState(l *Ledger) {
	m.GaugeFunc("scribe_ledger_compactions_pending",
		"Compactions that the Raft log has ordered, but whose output is not yet recorded in the ledger.",
		func() float64 { return float64(len(l.partition.Load().compactions)) })
	m.GaugeFunc("scribe_ledger_compactions_stuck", "Compactions that keep failing, or that do not fit on the disk.",
		func() float64 { return float64(len(l.StuckCompactions())) })
	m.GaugeFunc("scribe_ledger_thin_segments", "Evicted segments whose meta tail is thin.", func() (n float64) {
		for _, t := range l.peekView().tables {
			if t.thin != nil {
				n++
			}
		}
		return n
	})
	m.GaugeFunc("scribe_ledger_entries", "Entries in the ledger.", func() float64 { return float64(l.NextSeq()) })
	m.GaugeFunc("scribe_ledger_installed_entries", "Entries in segments that the manifest lists.", func() float64 {
		through, _ := l.Installed()
		return float64(through)
	})
	m.GaugeFunc("scribe_ledger_segments", "Segments that the manifest lists.",
		func() float64 { return float64(len(l.peekView().tables)) })
	m.GaugeFunc("scribe_ledger_trees", "In-memory trees that follow the segments in proofs.",
		func() float64 { return float64(len(l.peekView().oldestMemtable().Trees())) })
	m.GaugeFunc("scribe_ledger_sealed_memtables", "Sealed memtables waiting to be flushed.",
		func() float64 { return float64(len(l.peekView().sealed)) })
	m.GaugeFunc("scribe_ledger_memory_bytes", "Bytes in the active memtable and the sealed ones.",
		func() float64 { return float64(l.memoryBytes()) })
	m.GaugeFunc("scribe_ledger_write_delay_seconds",
		"Current backpressure delay of a small write because the flusher is behind.",
		func() float64 { return l.baseWriteDelay().Seconds() })
	m.GaugeFunc("scribe_ledger_memtable_bytes", "Bytes in the active memtable.",
		func() float64 { return float64(l.peekView().active.Bytes()) })
	m.GaugeFunc("scribe_ledger_idempotency_keys",
		"Retained idempotency keys. Expired keys count until every key in their segment has expired.",
		func() float64 { keys, _ := l.peekView().retainedUsage(l.lastTime.Load()); return float64(keys) })
	m.GaugeFunc("scribe_ledger_idempotency_memory_bytes", "Memory for retained idempotency keys: those of the memtables, and the segments' filters.",
		func() float64 { _, bytes := l.peekView().retainedUsage(l.lastTime.Load()); return float64(bytes) })
	for _, tier := range [...]manifest.Tier{manifest.Local, manifest.Both, manifest.Cold} {
		m.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_ledger_tier_segments",
			Help:        "Segments by tier: on disk (local), in the object store (cold), or both.",
			ConstLabels: prometheus.Labels{"tier": tier.String()}}, func() float64 { n, _ := l.tierUsage(tier); return n }))
		m.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_ledger_tier_bytes",
			Help:        "Bytes of segments by tier: on disk (local), in the object store (cold), or both.",
			ConstLabels: prometheus.Labels{"tier": tier.String()}}, func() float64 { _, n := l.tierUsage(tier); return n }))
	}
}

func (m *metrics) addResidentBudget(budget *sstable.ResidentBudget) {
	m.GaugeFunc("scribe_ledger_segment_index_bytes", "Memory reserved for the indexes and filters of segments.",
		func() float64 { return float64(budget.Stats().Bytes) })
	m.GaugeFunc("scribe_ledger_segment_index_max_bytes",
		"Memory budget for the indexes and filters of all segments: an eighth of the node's memory.",
		func() float64 { return float64(budget.Stats().MaxBytes) })
	m.GaugeFunc("scribe_ledger_segment_index_overflow_bytes",
		"Indexes and filters of segments that exceed their budget, and are read through the block"+
			" cache. If lookups are slow, add eight times as much memory.",
		func() float64 { return float64(budget.Stats().OverflowBytes) })
}

func (m *metrics) addBlockCache(cache *sstable.BlockCache) {
	m.GaugeFunc("scribe_ledger_block_cache_bytes", "Bytes of decoded segment blocks in the cache.",
		func() float64 { return float64(cache.Stats().Bytes) })
	m.GaugeFunc("scribe_ledger_block_cache_max_bytes", "Capacity of the block cache in bytes.",
		func() float64 { return float64(cache.Stats().MaxBytes) })
	count := func(name, help string, value func() float64) {
		m.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
	}
	count("scribe_ledger_block_cache_hits_total", "Block cache hits.",
		func() float64 { return float64(cache.Stats().Hits) })
	count("scribe_ledger_block_cache_misses_total", "Block cache misses.",
		func() float64 { return float64(cache.Stats().Misses) })
	count("scribe_ledger_block_cache_evictions_total",
		"Blocks evicted from the block cache or not admitted to it.",
		func() float64 { return float64(cache.Stats().Evictions) })
}

func (m *metrics) addSeqCopies(copies *seqCopies) {
	m.GaugeFunc("scribe_ledger_seq_copies", "Temporary copies of segments in seq order, complete or being built.",
		func() float64 { return float64(copies.Stats().Copies) })
	m.GaugeFunc("scribe_ledger_seq_copy_disk_bytes", "Disk space reserved for copies in seq order.",
		func() float64 { return float64(copies.Stats().DiskBytes) })
	m.GaugeFunc("scribe_ledger_seq_copy_memory_bytes", "Memory reserved for copies in seq order.",
		func() float64 { return float64(copies.Stats().MemoryBytes) })
	count := func(outcome string, value func() uint64) {
		m.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "scribe_ledger_seq_copies_total",
			Help: "Copies in seq order by outcome: built, rejected for lack of space, or failed on a read " +
				"or write error. Without a copy, reads are correct but slower.",
			ConstLabels: prometheus.Labels{"outcome": outcome}}, func() float64 { return float64(value()) }))
	}
	count("built", func() uint64 { return copies.Stats().Built })
	count("rejected", func() uint64 { return copies.Stats().Rejected })
	count("failed", func() uint64 { return copies.Stats().Failed })
}

// tierUsage returns the number and total size of the segments in a tier.
func (l *Ledger) tierUsage(tier manifest.Tier) (segments, bytes float64) {
	for _, s := range l.Manifest().Segments {
		if s.Tier == tier.String() {
			segments++
			bytes += float64(s.Bytes)
		}
	}
	return segments, bytes
}
