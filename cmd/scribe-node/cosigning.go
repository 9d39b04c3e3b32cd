package main

import (
	"errors"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/witness"
)

// cosigning collects witness cosignatures. It is kept when the node is reopened.
type cosigning struct {
	*witness.Cosigner
	required bool
	ledger   atomic.Pointer[ledger.Ledger] // the current node's ledger; nil until the first is open
}

// openCosigning configures the node to use the witnesses of the policy, if there is one.
func (p *process) openCosigning(opts *node.Options) error {
	if p.policy == nil {
		return nil
	}
	if err := checkPolicyOrigin(p.config, p.policy, opts.Signing.Keys); err != nil {
		return err
	}
	c := &cosigning{required: p.config.Witness.Required}
	c.Cosigner = witness.New(witness.Options{Policy: p.policy, Timeout: p.config.Witness.Timeout, Required: c.required,
		Proof: c.proveConsistency, Published: c.publishedCheckpoint, Logger: p.logs.Logger, Registerer: p.registry})
	opts.Signing.Cosign, opts.Signing.CosignRequired, opts.Signing.Objection = c.Cosign, c.required, c.Objection
	p.witnesses = c
	return nil
}

func (c *cosigning) proveConsistency(from, to uint64) ([]merkle.Hash, error) {
	l := c.ledger.Load()
	if l == nil {
		return nil, errors.New("the ledger is not open yet")
	}
	return l.ConsistencyProof(from, to)
}

func (c *cosigning) publishedCheckpoint() sign.Signed {
	if l := c.ledger.Load(); l != nil {
		if s := l.Signing(); s != nil {
			return s.Shown
		}
	}
	return sign.Signed{}
}

// setLedger switches to the ledger of a newly opened node.
func (c *cosigning) setLedger(l *ledger.Ledger) {
	if c != nil {
		c.ledger.Store(l)
	}
}

// close cancels requests to witnesses. The node must be closed first.
func (c *cosigning) close() {
	if c != nil {
		c.Close()
	}
}

// addStatus adds the witnesses' status to s.
func (c *cosigning) addStatus(s *nodeapi.SigningStatus) {
	if c == nil {
		return
	}
	for _, w := range c.Status() {
		s.Witnesses = append(s.Witnesses, nodeapi.WitnessStatus{Name: w.Name, Cosigned: w.Entries, CosignedAt: w.Signed, Problem: w.Problem})
	}

	// A failing witness must not hide that publishing has stalled, which can also have other causes.
	var warnings []string
	if problem := c.Problem(); problem != "" {
		warnings = append(warnings, problem)
	}
	if c.required && s.Problem != "" {
		warnings = append(warnings, "no newer checkpoint is published: "+s.Problem)
	}
	s.Warning = strings.Join(warnings, "; ")
}

// SigningStatus returns the node's signing status, including the witnesses.
func (o servingNode) SigningStatus() nodeapi.SigningStatus {
	s := o.Node.SigningStatus()
	o.witnesses.addStatus(&s)
	return s
}
