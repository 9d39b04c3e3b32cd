package witness

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/sign"
)

// Status is what this node knows of a witness. Only the node that asks for cosignatures knows much.
type Status struct {
	Name    string
	Entries uint64    // of the newest checkpoint that it has cosigned
	Signed  time.Time // when it has; zero unless this node has asked for it
	Trouble Trouble
	Problem string // what it did last instead of cosigning, in words
}

// staleAfter is how old a trouble may be. A node that asks for cosignatures asks more often; one that has ceased to lead does not know
// how it ended.
const staleAfter = 2 * maxRetryAfter

// Status is that of all witnesses of the policy, in its order.
func (c *Cosigner) Status() []Status {
	published := c.o.Published()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.learn(published)
	out := make([]Status, len(c.roster.states))
	for i := range out {
		s := &c.roster.states[i]
		out[i] = Status{Name: c.o.Policy.Witnesses[i].Name, Entries: s.size, Signed: s.signed}
		if time.Since(s.heard) < staleAfter {
			out[i].Trouble, out[i].Problem = s.trouble, s.detail
		}
	}
	return out
}

// learn takes note of who has cosigned the checkpoint that is published. It is how members know of that which do not lead. mu is held.
func (c *Cosigner) learn(published sign.Signed) {
	if published.Note == "" || published.Note == c.read {
		return
	}
	if c.roster.text != "" && published.Origin != c.roster.origin {
		return // the checkpoint is from before a restore
	}
	c.read = published.Note
	if signed, err := c.o.Policy.Signers(&published); err == nil {
		c.roster.learn(published.Origin, signed, published.Size)
	}
}

// Problem says what an operator has to look into, since no witness can mend it; empty when there is nothing.
func (c *Cosigner) Problem() string {
	for _, s := range c.Status() {
		if s.Trouble.disagrees() {
			return "witness " + s.Name + " does not agree with this ledger: " + s.Problem
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.foreign != nil {
		return "the witness policy does not fit this ledger: " + c.foreign.Error()
	}
	return ""
}

// metrics are those of the witnesses. Gauges look at the Cosigner when they are scraped.
type metrics struct {
	set      metricset.Set
	requests []prometheus.Counter // by witness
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
				Help:        "1 when there is this trouble with the witness.",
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
