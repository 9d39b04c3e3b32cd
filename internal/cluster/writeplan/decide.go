package writeplan

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Decide adds the next command of the chain to the plan. It does no I/O.
//
// A put that neither names a subject nor opts out gets the subject of its key. The plan ends after a
// rejected command with several ops. It ends before a rejected command whose conditions must see
// the earlier commands, which it then does not add.
func (p *Plan) Decide(cmd *ledger.Command, f Facts) {
	w := Write{Cmd: cmd}
	switch add := findAdd(cmd, f.sources); {
	case f.isKeyUsed:
		w.Err = ErrRetry
	case f.isClaimUsed:
		w.Err = ledger.ErrIdempotencyMismatch
	case f.erased != nil:
		w.Err = f.erased
	case len(f.sources) == 0:
	case add >= 0:
		w.Err = &ledger.AddError{OpIndex: add, Balance: command.Balance{Failure: command.HasSubject}}
	case cmd.CannotInherit:
		w.Err = p.optOut(&w, f.sources)
	default:
		w.Err = p.inherit(&w, f.sources)
	}
	isRejected := w.IsRejected()
	if isRejected && command.Dependent(cmd.Ops) > 0 && p.CountProposals() > 0 {
		p.hasEnded = true
		return
	}
	p.Writes = append(p.Writes, w)
	p.hasEnded = len(p.Writes) == p.chainLength || (isRejected && len(cmd.Ops) > 1)
	if p.hasEnded || p.hasNoSubjects() {
		return
	}
	if cmd.CannotInherit {
		cmd = w.Cmd // which may have opted out
	}
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.IsPut() && !op.CanInherit() {
			if p.chosen == nil {
				p.chosen = make(map[string]bool)
			}
			p.chosen[string(op.Key)] = true
		}
	}
}

// findAdd returns the index of the first add that would inherit a subject, or -1.
func findAdd(cmd *ledger.Command, sources []subjectSource) int {
	for _, s := range sources {
		if cmd.Ops[s.index].Add != nil {
			return s.index
		}
	}
	return -1
}

// inherit gives the puts of sources their subjects.
func (p *Plan) inherit(w *Write, sources []subjectSource) error {
	cmd := *w.Cmd
	cmd.Ops = slices.Clone(cmd.Ops)
	for _, s := range sources {
		op := &cmd.Ops[s.index]
		switch {
		case p.Keys == nil:
			s.problem = "this node has no key store"
		case len(op.ContentType) > erasure.MaxContentTypeBytes:
			s.problem = fmt.Sprintf("the content type of a value with a subject can have at most %d bytes", erasure.MaxContentTypeBytes)
		}
		if s.problem != "" {
			return &ledger.SubjectError{OpIndex: s.index, Reason: s.problem}
		}
		op.Subject = s.name
		if s.key != nil {
			if p.inherited == nil {
				p.inherited = make(map[*ledger.WriteOp]*subject.Key)
			}
			op.Subject, p.inherited[op] = s.key.Name, s.key
		}
	}
	w.Cmd, w.Inherits = &cmd, true
	return nil
}

// optOut leaves the puts of sources unencrypted, as a client that predates inheritance expects. It
// rejects the write instead if one of them is under a tenant's prefix, or if inheritance is strict.
func (p *Plan) optOut(w *Write, sources []subjectSource) error {
	cmd := *w.Cmd
	cmd.Ops = slices.Clone(cmd.Ops)
	for _, s := range sources {
		op := &cmd.Ops[s.index]
		if p.IsStrict || (p.access.HasTenants() && p.access.TenantOf(op.Key) != "") {
			return &ledger.SubjectError{OpIndex: s.index, Reason: "this client cannot check the receipt of a write that inherits it " +
				"(upgrade the client, or send X-Scribe-Inherit-Subject: 1)"}
		}
		op.NoSubject = true
	}
	w.Cmd = &cmd
	return nil
}
