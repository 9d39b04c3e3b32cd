package signer

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/tlog"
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
	m.set.GaugeFunc("scribe_signing_unaudited_entries", "Entries that no auditor has confirmed.", func() float64 {
		confirmed, _ := d.newestAudit()
		return float64(max(d.host.Ledger().NextSeq(), confirmed.Size) - confirmed.Size)
	})
	m.set.GaugeFunc("scribe_signing_audited_timestamp_seconds", "Time of the confirmation that covers the most entries, or 0.", func() float64 {
		_, at := d.newestAudit()
		return float64(max(at.Unix(), 0))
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
	m.set.GaugeFunc(clock.StalenessMetric.Name, clock.StalenessMetric.Help, func() float64 { return d.Staleness().Gauge() })
	return m
}

// newestAudit returns the largest checkpoint that an auditor has confirmed, and when. Both are zero if there is none.
func (d *Daemon) newestAudit() (tlog.Checkpoint, time.Time) {
	if s := d.host.Ledger().Signing(); s != nil && len(s.Audits) > 0 {
		return cosig.Describe(s.Audits[0].Auditor, s.Audits[0].Note)
	}
	return tlog.Checkpoint{}, time.Time{}
}
