package signer

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
)

type metrics struct {
	set        metricset.Set
	signatures prometheus.Counter
	rejections *prometheus.CounterVec
}

func newMetrics(d *Daemon) *metrics {
	m := &metrics{rejections: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_signing_refusals_total",
		Help: "Number of times a checkpoint could not be signed or published, by reason."}, []string{"reason"})}
	for _, r := range reasons {
		m.rejections.WithLabelValues(string(r))
	}
	m.set.Add(m.rejections)
	m.signatures = m.set.Counter("scribe_signing_signatures_total", "Checkpoints signed by this node.")
	m.set.GaugeFunc("scribe_signing_checkpoint_entries", "Entries covered by the newest signed checkpoint.", func() float64 {
		return float64(d.Status().Signed)
	})
	m.set.GaugeFunc("scribe_signing_checkpoint_age_seconds", "Time since this node learned of the newest signed checkpoint. It grows while the ledger is idle.", func() float64 {
		at := d.Status().SignedAt
		if at.IsZero() {
			return 0
		}
		return d.host.Now().Sub(at).Seconds()
	})
	m.set.GaugeFunc("scribe_signing_unsigned_entries", "Entries not yet covered by a signed checkpoint.", func() float64 {
		st := d.Status()
		return float64(st.Entries - min(st.Signed, st.Entries))
	})
	m.set.GaugeFunc("scribe_signing_has_key", "1 if this node holds a private signing key of the ledger.", func() float64 {
		if d.Status().HasKey {
			return 1
		}
		return 0
	})
	m.set.GaugeFunc(clock.StalenessMetricName, clock.StalenessMetricHelp, func() float64 { return d.Staleness().Gauge() })
	return m
}
