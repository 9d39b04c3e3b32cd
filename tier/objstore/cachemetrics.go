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
	counter := func(name, help string) prometheus.Counter { return m.Counter("scribe_tier_cache_"+name, help) }
	m.hits = counter("hits_total", "Ranges found in the disk cache.")
	m.misses = counter("misses_total", "Ranges not found in the disk cache.")
	m.written = counter("written_bytes_total", "Bytes written to the disk cache.")
	m.evictions = counter("evictions_total", "Ranges evicted from the disk cache.")
	m.errors = counter("errors_total", "Disk cache file read and write errors, and corrupt ranges.")
	m.full = counter("full_total", "Times the disk cache could not grow because of insufficient disk space.")
	gauge := func(name, help string, value func() float64) {
		m.GaugeFunc("scribe_tier_cache_"+name, help, func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return value()
		})
	}
	gauge("bytes", "Disk space used by the disk cache.", func() float64 { return float64(c.bytes) })
	gauge("ranges", "Ranges in the disk cache.", func() float64 { return float64(len(c.index)) })
	m.MustRegister(r)
	return m
}
