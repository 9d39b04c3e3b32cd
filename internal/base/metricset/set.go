package metricset

import "github.com/prometheus/client_golang/prometheus"

// Set is the metrics of one owner. The zero Set is empty.
type Set struct {
	all []prometheus.Collector
	in  prometheus.Registerer // nil while they are not registered
}

// Add puts metrics into the set. It must not be registered yet.
func (s *Set) Add(all ...prometheus.Collector) { s.all = append(s.all, all...) }

// Counter adds a counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	s.Add(c)
	return c
}

// GaugeFunc adds a gauge whose value is asked for at each scrape, from any goroutine.
func (s *Set) GaugeFunc(name, help string, value func() float64) {
	s.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// Register registers all metrics of the set or, when one of them cannot be, none. With a nil registerer it does nothing.
func (s *Set) Register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	for i, c := range s.all {
		if err := r.Register(c); err != nil {
			for _, c := range s.all[:i] {
				r.Unregister(c)
			}
			return err
		}
	}
	s.in = r
	return nil
}

// MustRegister is Register for a set whose names nobody else has: it panics when one of them is taken.
func (s *Set) MustRegister(r prometheus.Registerer) {
	if err := s.Register(r); err != nil {
		panic(err)
	}
}

// Unregister takes the metrics out of where Register has put them. A set that is not registered takes nothing out: metrics of
// the same names there are another owner's.
func (s *Set) Unregister() {
	if s.in == nil {
		return
	}
	for _, c := range s.all {
		s.in.Unregister(c)
	}
	s.in = nil
}
