package objstore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// cacheMetrics holds the metrics of a RangeCache.
type cacheMetrics struct {
	metricset.Set

	hits, misses, written, evictions, errors, full prometheus.Counter
}

func newCacheMetrics(c *RangeCache, r prometheus.Registerer) *cacheMetrics {
	m := &cacheMetrics{}
	m.hits = m.Counter("scribe_tier_cache_hits_total", "Ranges found in the disk cache.")
	m.misses = m.Counter("scribe_tier_cache_misses_total", "Ranges not found in the disk cache.")
	m.written = m.Counter("scribe_tier_cache_written_bytes_total", "Bytes written to the disk cache.")
	m.evictions = m.Counter("scribe_tier_cache_evictions_total", "Ranges evicted from the disk cache.")
	m.errors = m.Counter("scribe_tier_cache_errors_total", "Disk cache file read and write errors, and corrupt ranges.")
	m.full = m.Counter("scribe_tier_cache_full_total", "Times the disk cache could not grow because of insufficient disk space.")
	gauge := func(name, help string, value func() float64) {
		m.GaugeFunc(name, help, func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return value()
		})
	}
	gauge("scribe_tier_cache_bytes", "Disk space used by the disk cache.", func() float64 { return float64(c.bytes) })
	gauge("scribe_tier_cache_ranges", "Ranges in the disk cache.", func() float64 { return float64(len(c.index)) })
	m.MustRegister(r)
	return m
}
