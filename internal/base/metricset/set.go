package metricset

import "github.com/prometheus/client_golang/prometheus"

// Set is the metrics of one component. The zero Set is empty.
type Set struct {
	all []prometheus.Collector
	in  prometheus.Registerer // nil while not registered
}

// Add adds metrics to the set, which must not be registered yet.
func (s *Set) Add(all ...prometheus.Collector) { s.all = append(s.all, all...) }

// Counter adds a counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	s.Add(c)
	return c
}

// GaugeFunc adds a gauge whose value function is called at each scrape, from any goroutine.
func (s *Set) GaugeFunc(name, help string, value func() float64) {
	s.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// Register registers all of the set's metrics, or none if any fails. It does nothing if r is nil.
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

// MustRegister is like Register but panics if a name is already registered.
func (s *Set) MustRegister(r prometheus.Registerer) {
	if err := s.Register(r); err != nil {
		panic(err)
	}
}

// Unregister undoes Register. It does nothing for an unregistered set, since metrics with the same
// names belong to another owner.
func (s *Set) Unregister() {
	if s.in == nil {
		return
	}
	for _, c := range s.all {
		s.in.Unregister(c)
	}
	s.in = nil
}
