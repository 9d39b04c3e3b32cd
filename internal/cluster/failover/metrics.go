package failover

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

type metrics struct {
	set   metricset.Set
	calls *prometheus.CounterVec
}

func newMetrics(a *Agent) *metrics {
	m := &metrics{calls: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "scribe_failover_calls_total",
		Help: "Failover calls between nodes, by outcome: outgoing calls are answered or unanswered, and" +
			" rejected incoming calls are refused."}, []string{"outcome"})}
	for _, outcome := range []string{"answered", "unanswered", "refused"} {
		m.calls.WithLabelValues(outcome)
	}
	m.set.Add(m.calls)
	flag := func(name, help string, holds func() bool) {
		m.set.GaugeFunc(name, help, func() float64 {
			if holds() {
				return 1
			}
			return 0
		})
	}
	flag("scribe_failover_fenced", "1 when the ledger has failed over or been recovered without this node.", func() bool { return a.Fenced() != nil })
	flag("scribe_failover_promised", "1 while this node is waiting for a failover to finish.", func() bool { return a.Halted() && a.Fenced() == nil })
	m.set.MustRegister(a.host.Registerer)
	return m
}
