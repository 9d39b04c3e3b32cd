package tier

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// metrics holds the daemon's metrics. The gauges are computed when scraped.
type metrics struct {
	set           metricset.Set
	errors        [numJobs]prometheus.Counter
	uploads       prometheus.Counter
	uploadedBytes prometheus.Counter
	swept         prometheus.Counter
}

func newMetrics(t *Daemon) *metrics {
	m := &metrics{}
	counter := func(name, help string, labels prometheus.Labels) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels})
		m.set.Add(c)
		return c
	}
	for job := range numJobs {
		m.errors[job] = counter("scribe_tier_errors_total",
			"Tier daemon operations that failed and will be retried, by operation.",
			prometheus.Labels{"operation": job.String()})
	}
	m.uploads = counter("scribe_tier_uploads_total",
		"Segments that this node uploaded to the object store, or found there, and verified.", nil)
	m.uploadedBytes = counter("scribe_tier_uploaded_bytes_total", "Bytes of uploaded segment objects.", nil)
	m.swept = counter("scribe_tier_swept_total", "Unreferenced objects and abandoned uploads that this node deleted from the object store.", nil)
	gauge := func(name, help string, value func(*nodeapi.TierStatus) float64) {
		m.set.GaugeFunc(name, help, func() float64 {
			st := t.Status(t.host.Rebuilding())
			return value(&st)
		})
	}
	gauge("scribe_tier_usable", "1 if the object store is usable.", func(st *nodeapi.TierStatus) float64 {
		if st.Usable {
			return 1
		}
		return 0
	})
	gauge("scribe_tier_waiting_segments", "Segments waiting for upload.", func(st *nodeapi.TierStatus) float64 {
		return float64(st.Waiting)
	})
	gauge("scribe_tier_waiting_bytes", "Bytes of segments waiting for upload.", func(st *nodeapi.TierStatus) float64 {
		return float64(st.WaitingBytes)
	})
	gauge("scribe_tier_waiting_age_seconds", "How long the oldest segment has been waiting for upload.", func(st *nodeapi.TierStatus) float64 {
		return st.WaitingAge.Seconds()
	})
	gauge("scribe_tier_published_entries", "Entries in the newest published archive state known to this node.",
		func(st *nodeapi.TierStatus) float64 { return float64(st.Published) })
	gauge("scribe_tier_archive_lag_seconds", "Age of the oldest write that the archive lacks. 0 except on the leader.",
		func(st *nodeapi.TierStatus) float64 { return st.Lag.Seconds() })
	m.set.GaugeFunc("scribe_tier_held_bytes",
		"Bytes of unreferenced objects that the leader's last garbage collection kept, because "+
			"absent members may need them.",
		func() float64 {
			t.mu.Lock()
			defer t.mu.Unlock()
			return float64(t.sweep.held.bytes)
		})
	if t.opts.Region != nil {
		m.addRegionGauges(t)
	}
	return m
}
