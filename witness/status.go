package witness

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/sign"
)

// Status is this node's view of a witness. Only the node that requests cosignatures has complete
// information.
type Status struct {
	Name    string
	Entries uint64    // size of the latest checkpoint that it cosigned
	Signed  time.Time // time of that cosignature; zero unless this node requested it
	Trouble Trouble
	Problem string // description of its last failure
}

// staleAfter is the age at which a fault is no longer reported. A node that requests cosignatures
// retries sooner, so an older fault belongs to a former leader that does not know the outcome.
const staleAfter = 2 * maxRetryAfter

// Status returns the status of each witness, in policy order.
func (c *Cosigner) Status() []Status {
	published := c.o.Published()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordPublished(published)
	out := make([]Status, len(c.scheduler.states))
	for i := range out {
		s := &c.scheduler.states[i]
		out[i] = Status{Name: c.o.Policy.Witnesses[i].Name, Entries: s.size, Signed: s.signed}
		if time.Since(s.lastContact) < staleAfter {
			out[i].Trouble, out[i].Problem = s.trouble, s.detail
		}
	}
	return out
}

// recordPublished records the cosigners of the published checkpoint, which is how followers learn
// about them. The caller must hold mu.
func (c *Cosigner) recordPublished(published sign.Signed) {
	if published.Note == "" || published.Note == c.lastNote {
		return
	}
	if c.scheduler.text != "" && published.Origin != c.scheduler.origin {
		return // the checkpoint predates a restore
	}
	c.lastNote = published.Note
	if signed, err := c.o.Policy.Signers(&published); err == nil {
		c.scheduler.recordCosigners(published.Origin, signed, published.Size)
	}
}

// Problem describes a condition that needs an operator: a witness disagrees with the ledger, or the
// policy cannot be satisfied. It returns "" if there is none.
func (c *Cosigner) Problem() string {
	var working Set
	failing := ""
	for i, s := range c.Status() {
		switch {
		case s.Trouble.isConflict():
			return "witness " + s.Name + " does not agree with this ledger: " + s.Problem
		case s.Trouble == "":
			working = working.With(i)
		case failing == "":
			failing = s.Name + ": " + s.Problem
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.policyMismatch != nil {
		return "the witness policy does not match this ledger: " + c.policyMismatch.Error()
	}
	if failing != "" && !c.o.Policy.Satisfied(working) {
		return "too few witnesses are cosigning to satisfy the witness policy; " + failing
	}
	return ""
}

// metrics holds the witness metrics. The gauges query the Cosigner when scraped.
type metrics struct {
	set      metricset.Set
	requests []prometheus.Counter // indexed by witness
}

func newMetrics(c *Cosigner) *metrics {
	m := &metrics{}
	for i := range c.o.Policy.Witnesses {
		name := c.o.Policy.Witnesses[i].Name
		requests := prometheus.NewCounter(prometheus.CounterOpts{Name: "scribe_witness_requests_total",
			Help: "Requests for a cosignature that this node has sent, by witness.", ConstLabels: prometheus.Labels{"witness": name}})
		m.requests = append(m.requests, requests)
		m.set.Add(requests, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_witness_cosigned_entries",
			Help:        "Entries of the newest checkpoint that the witness has cosigned, as far as this node knows.",
			ConstLabels: prometheus.Labels{"witness": name}}, func() float64 { return float64(c.Status()[i].Entries) }))
		for _, t := range []Trouble{Silent, Refuses, Wrong, Ahead, Forked} {
			m.set.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_witness_trouble",
				Help:        "1 if the witness has this kind of fault.",
				ConstLabels: prometheus.Labels{"witness": name, "trouble": string(t)}}, func() float64 {
				if c.Status()[i].Trouble == t {
					return 1
				}
				return 0
			}))
		}
	}
	return m
}
