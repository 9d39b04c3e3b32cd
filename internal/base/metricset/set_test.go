package metricset_test

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
)

// names returns the metric names that a scrape would show.
func names(t *testing.T, r *prometheus.Registry) []string {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, f := range families {
		out = append(out, f.GetName())
	}
	return out
}

func newSet(names ...string) *metricset.Set {
	s := new(metricset.Set)
	for _, name := range names {
		s.Counter(name, "One of a set.").Inc()
	}
	return s
}

// TestRegisterAgainAfterUnregister checks that unregistering frees the set's names and affects no
// others.
func TestRegisterAgainAfterUnregister(t *testing.T) {
	r := prometheus.NewRegistry()
	r.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "other"}))
	for range 2 {
		s := newSet("a")
		s.GaugeFunc("b", "Another one.", func() float64 { return 1 })
		s.MustRegister(r)
		if got := names(t, r); !slices.Equal(got, []string{"a", "b", "other"}) {
			t.Errorf("registered: %v", got)
		}
		s.Unregister()
		s.Unregister() // idempotent
		if got := names(t, r); !slices.Equal(got, []string{"other"}) {
			t.Errorf("after the end: %v", got)
		}
	}
}

// TestAllOrNone checks that a name conflict leaves the registry unchanged, even after Unregister.
func TestAllOrNone(t *testing.T) {
	r := prometheus.NewRegistry()
	newSet("taken").MustRegister(r)
	s := newSet("free", "taken")
	if err := s.Register(r); err == nil {
		t.Fatal("a name was registered twice")
	}
	if got := names(t, r); !slices.Equal(got, []string{"taken"}) {
		t.Errorf("after a failure: %v", got)
	}
	s.Unregister()
	if got := names(t, r); !slices.Equal(got, []string{"taken"}) {
		t.Errorf("after unregistering an unregistered set: %v", got)
	}
	defer func() {
		if recover() == nil {
			t.Error("MustRegister did not panic on a name conflict")
		}
	}()
	s.MustRegister(r)
}

func TestNoRegistry(t *testing.T) {
	s := newSet("a")
	s.MustRegister(nil)
	s.Unregister()
}
