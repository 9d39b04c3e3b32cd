package ledger

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
)

// metrics of one ledger. The gauges read the ledger when they are scraped, so they cost the write path nothing.
type metrics struct {
	metricset.Set
	flushSeconds  prometheus.Histogram
	flushedBytes  prometheus.Counter
	flushFailures prometheus.Counter
	writeDelays   prometheus.Counter
	delaySeconds  prometheus.Counter

	compactions, compactRead, compactWritten, compactFailures prometheus.Counter
	compactSeconds                                            prometheus.Histogram

	evictions, fetches, applyStalls prometheus.Counter
}

func newMetrics(l *Ledger, r prometheus.Registerer) *metrics {
	m := &metrics{
		flushSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_ledger_flush_seconds",
			Help: "Time to build one segment from a sealed memtable.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 9)}),
		compactSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "scribe_ledger_compaction_seconds",
			Help: "Time to build one segment by merging others.", Buckets: prometheus.ExponentialBuckets(0.01, 4, 10)}),
	}
	m.flushedBytes = m.Counter("scribe_ledger_flushed_bytes_total", "Bytes of segment files built.")
	m.flushFailures = m.Counter("scribe_ledger_flush_failures_total", "Flush steps that failed and were tried again.")
	m.compactions = m.Counter("scribe_ledger_compactions_total",
		"Merged segments installed in the place of those that they consist of.")
	m.compactRead = m.Counter("scribe_ledger_compaction_read_bytes_total", "Bytes of segment files that were merged.")
	m.compactWritten = m.Counter("scribe_ledger_compaction_written_bytes_total", "Bytes of segment files that merging built.")
	m.compactFailures = m.Counter("scribe_ledger_compaction_failures_total", "Compaction steps that failed and were tried again.")
	m.writeDelays = m.Counter("scribe_ledger_write_delays_total",
		"Writes that were made to wait because the flusher is behind.")
	m.delaySeconds = m.Counter("scribe_ledger_write_delay_seconds_total",
		"Time that writes were made to wait because the flusher is behind.")
	m.evictions = m.Counter("scribe_ledger_evictions_total",
		"Segments of which the file was given up for the object.")
	m.fetches = m.Counter("scribe_ledger_fetches_total",
		"Evicted segments of which the file was brought back.")
	m.applyStalls = m.Counter("scribe_ledger_apply_stalls_total",
		"Times that a committed write waited because what it depends on could not be read from the object store.")
	m.Add(m.flushSeconds, m.compactSeconds)
	m.addState(l)
	m.addBlockCache(l.cache)
	m.MustRegister(r)
	return m
}

// addState adds gauges of the ledger's state.
func (m *metrics) addState(l *Ledger) {
	m.GaugeFunc("scribe_ledger_compactions_pending", "Merges that were decided and are not recorded yet.",
		func() float64 { return float64(len(l.partition.Load().Merges)) })
	m.GaugeFunc("scribe_ledger_entries", "Entries in the ledger.", func() float64 { return float64(l.NextSeq()) })
	m.GaugeFunc("scribe_ledger_installed_entries", "Entries in segments that the manifest lists.", func() float64 {
		through, _ := l.Installed()
		return float64(through)
	})
	m.GaugeFunc("scribe_ledger_segments", "Segments that the manifest lists.",
		func() float64 { return float64(len(l.peek().tables)) })
	m.GaugeFunc("scribe_ledger_sealed_memtables", "Sealed memtables that wait for their flush.",
		func() float64 { return float64(len(l.peek().sealed)) })
	m.GaugeFunc("scribe_ledger_memory_bytes", "Bytes in the active memtable and the sealed ones.",
		func() float64 { return float64(l.memoryBytes()) })
	m.GaugeFunc("scribe_ledger_write_delay_seconds", "What a small write waits at present because the flusher is behind.",
		func() float64 { return l.delay().Seconds() })
	m.GaugeFunc("scribe_ledger_memtable_bytes", "Bytes in the active memtable.",
		func() float64 { return float64(l.peek().active.Bytes()) })
	for _, tier := range [...]manifest.Tier{manifest.Local, manifest.Both, manifest.Cold} {
		m.Add(tierGauge("segments", "Segments", tier, func() float64 { n, _ := l.inTier(tier); return n }),
			tierGauge("bytes", "Bytes of segments", tier, func() float64 { _, n := l.inTier(tier); return n }))
	}
}

func (m *metrics) addBlockCache(cache *sstable.BlockCache) {
	m.GaugeFunc("scribe_ledger_block_cache_bytes", "Decoded segment blocks held in memory.",
		func() float64 { return float64(cache.Stats().Bytes) })
	m.GaugeFunc("scribe_ledger_block_cache_max_bytes", "Decoded segment blocks that may be held in memory.",
		func() float64 { return float64(cache.Stats().MaxBytes) })
	count := func(name, help string, value func() float64) {
		m.Add(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
	}
	count("scribe_ledger_block_cache_hits_total", "Segment blocks found in memory.",
		func() float64 { return float64(cache.Stats().Hits) })
	count("scribe_ledger_block_cache_misses_total", "Segment blocks looked for in memory and not found.",
		func() float64 { return float64(cache.Stats().Misses) })
	count("scribe_ledger_block_cache_evictions_total",
		"Segment blocks that went from memory to make room, or for which none was made.",
		func() float64 { return float64(cache.Stats().Evictions) })
}

func tierGauge(what, help string, tier manifest.Tier, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_ledger_tier_" + what,
		Help:        help + " by where they are: in a file here, in an object (cold), or in both.",
		ConstLabels: prometheus.Labels{"tier": tier.String()}}, value)
}

// inTier counts the segments that are somewhere, and their bytes.
func (l *Ledger) inTier(tier manifest.Tier) (segments, bytes float64) {
	for _, s := range l.Manifest().Segments {
		if s.Tier == tier.String() {
			segments++
			bytes += float64(s.Bytes)
		}
	}
	return segments, bytes
}
