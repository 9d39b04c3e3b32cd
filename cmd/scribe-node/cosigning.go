package main

import (
	"errors"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/witness"
)

// cosigning has witnesses sign the ledger's checkpoints, for all lives of the node.
type cosigning struct {
	*witness.Cosigner
	required bool
	ledger   atomic.Pointer[ledger.Ledger] // of the node that lives now; nil before the first
}

// openCosigning has the node ask the witnesses of the policy, if there is one.
func (p *process) openCosigning(opts *node.Options) error {
	if p.policy == nil {
		return nil
	}
	if err := checkPolicyOrigin(p.config, p.policy, opts.Signing.Keys); err != nil {
		return err
	}
	c := &cosigning{required: p.config.Witness.Required}
	c.Cosigner = witness.New(witness.Options{Policy: p.policy, Timeout: p.config.Witness.Timeout, Required: c.required,
		Proof: c.prove, Published: c.published, Logger: p.logs.Logger, Registerer: p.registry})
	opts.Signing.Cosign, opts.Signing.CosignRequired, opts.Signing.Objection = c.Cosign, c.required, c.Objection
	p.witnesses = c
	return nil
}

func (c *cosigning) prove(from, to uint64) ([]merkle.Hash, error) {
	l := c.ledger.Load()
	if l == nil {
		return nil, errors.New("the ledger is not open yet")
	}
	_, _, proof, err := l.Consistency(from, to)
	return proof, err
}

func (c *cosigning) published() sign.Signed {
	if l := c.ledger.Load(); l != nil {
		if s := l.Signing(); s != nil {
			return s.Shown
		}
	}
	return sign.Signed{}
}

// attend goes on with the ledger of a node that was opened.
func (c *cosigning) attend(l *ledger.Ledger) {
	if c != nil {
		c.ledger.Store(l)
	}
}

// close gives up what the witnesses are asked. The node is closed before.
func (c *cosigning) close() {
	if c != nil {
		c.Close()
	}
}

// tell adds to a node's status how the witnesses are.
func (c *cosigning) tell(s *nodeapi.SigningStatus) {
	if c == nil {
		return
	}
	for _, w := range c.Status() {
		s.Witnesses = append(s.Witnesses, nodeapi.WitnessStatus{Name: w.Name, Cosigned: w.Entries, CosignedAt: w.Signed, Problem: w.Problem})
	}
	if s.Warning = c.Problem(); s.Warning == "" && s.Problem != "" && c.required {
		s.Warning = "no newer checkpoint is published: " + s.Problem
	}
}

// SigningStatus is the node's, with the witnesses.
func (o opened) SigningStatus() nodeapi.SigningStatus {
	s := o.Node.SigningStatus()
	o.witnesses.tell(&s)
	return s
}
