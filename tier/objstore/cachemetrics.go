package objstore

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// cacheMetrics are those of a RangeCache.
type cacheMetrics struct {
	metricset.Set

	hits, misses, written, evictions, errors, full prometheus.Counter
}

func newCacheMetrics(c *RangeCache, r prometheus.Registerer) *cacheMetrics {
	m := &cacheMetrics{}
	counter := func(name, help string) prometheus.Counter { return m.Counter("scribe_tier_cache_"+name, help) }
	m.hits = counter("hits_total", "Ranges that the disk cache had.")
	m.misses = counter("misses_total", "Ranges that the disk cache did not have.")
	m.written = counter("written_bytes_total", "Bytes that the disk cache took in.")
	m.evictions = counter("evictions_total", "Ranges that went for want of space.")
	m.errors = counter("errors_total", "Files of the disk cache that could not be read or written, and damaged ranges.")
	m.full = counter("full_total", "Times that the disk cache could not grow because the disk has no room for it.")
	gauge := func(name, help string, value func() float64) {
		m.GaugeFunc("scribe_tier_cache_"+name, help, func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return value()
		})
	}
	gauge("bytes", "Disk space that the disk cache takes.", func() float64 { return float64(c.bytes) })
	gauge("ranges", "Ranges in the disk cache.", func() float64 { return float64(len(c.index)) })
	m.MustRegister(r)
	return m
}
