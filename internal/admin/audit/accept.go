package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Source is what an audit reads from, whatever it is.
type Source interface {
	Tree
	Name() string
	// Checkpoint returns the newest signed checkpoint that it shows.
	Checkpoint(ctx context.Context) (note string, err error)
	// KeyChanges returns the ledger's statements of how its keys have changed (sign.Change), the oldest first.
	KeyChanges(ctx context.Context) ([]string, error)
}

// accept reads a source's checkpoint, holds it against the log's keys and the checkpoint that was seen before, and remembers it: the log
// is bound by what it has signed, whatever the entries turn out to be. It returns nil when there is nothing to audit; r says why. A source
// that may lag may show an older checkpoint than before, and mean no harm.
func (a *Auditor) accept(ctx context.Context, s Source, mayLag bool, r *Report) (*prefix, error) {
	if len(a.state.Keys) == 0 {
		return nil, ErrNoKey
	}
	note, err := s.Checkpoint(ctx)
	if err != nil {
		return nil, err
	}
	r.Note, r.Before, r.NoValues = note, a.state.Audited(), a.opts.NoValues
	refuse := func(kind Kind, problem string) (*prefix, error) {
		r.add(Finding{Kind: kind, File: s.Name(), Problem: problem})
		return nil, nil
	}
	c, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return refuse(KindCheckpoint, err.Error())
	}
	was := a.state.Checkpoint
	if mayLag && c.Origin == was.Origin && c.Size < was.Size { // before the signature, which may be of a key that was retired since
		r.Checkpoint, r.Behind = c, true
		return nil, nil
	}
	keys, problem, err := signersOf(ctx, s, note, a.state.Keys)
	if err != nil {
		return nil, err
	}
	if problem != "" {
		return refuse(KindCheckpoint, problem)
	}
	if a.opts.Policy != nil {
		if err := a.opts.Policy(note, keys); err != nil {
			return refuse(KindCheckpoint, err.Error())
		}
	}
	r.Checkpoint = c
	p := &prefix{tree: s, to: c, edge: a.state.edge()}
	if problem, err = contradiction(ctx, p, was.Checkpoint); err != nil {
		return nil, err
	}
	if was.Origin != "" && was.Origin != c.Origin {
		if problem, err = acrossFailover(ctx, s, p, was.Checkpoint, slices.Concat(a.state.Keys, keys), problem); err != nil {
			return nil, err
		}
	}
	if problem != "" {
		return refuse(KindHistory, problem+"; keep both checkpoints, they are the evidence")
	}
	if !slices.Equal(keys, a.state.Keys) {
		r.NewKeys = keys
	}
	a.state.Keys, a.state.Checkpoint, a.state.Source = keys, sign.Signed{Checkpoint: c, Note: note}, s.Name()
	return p, a.store()
}

// contradiction says why the checkpoint that p leads to does not continue an earlier one; it is empty when it does. The origin may be
// another, as after a restore or a fail-over.
func contradiction(ctx context.Context, p *prefix, was tlog.Checkpoint) (string, error) {
	c := p.to
	switch {
	case c.Size == 0 && c.Root != merkle.EmptyRoot():
		return fmt.Sprintf("it has no entries, and root %s", c.Root), nil
	case was.Size == 0:
		return "", nil
	case c.Size == was.Size && c.Root != was.Root:
		return fmt.Sprintf("its %d entries have root %s, and had root %s when they were seen before", c.Size, c.Root, was.Root), nil
	case c.Size < was.Size:
		return fmt.Sprintf("it has %d entries, and %d were seen before", c.Size, was.Size), nil
	}
	root, _, err := p.prove(ctx, was.Size)
	switch {
	case isUnproven(err):
		return fmt.Sprintf("nothing shows that its %d entries continue the %d that were seen before: %v", c.Size, was.Size, err), nil
	case err == nil && root != was.Root:
		return fmt.Sprintf("the first %d of its %d entries are others than those that were seen before", was.Size, c.Size), nil
	}
	return "", err
}

// acrossFailover adds to what contradiction has found what a trusted statement says about the end of the earlier checkpoint's origin.
func acrossFailover(ctx context.Context, s Source, p *prefix, was tlog.Checkpoint, trusted []string, problem string) (string, error) {
	changes, err := s.KeyChanges(ctx)
	if err != nil && problem == "" {
		return "", err
	}
	for _, text := range changes {
		change, signed, err := sign.ParseChange(text, trusted...)
		end, ok := change.End()
		if err != nil || !ok || end.Origin != was.Origin || !slices.ContainsFunc(signed, func(k string) bool { return slices.Contains(trusted, k) }) {
			continue
		}
		switch wrong, err := contradiction(ctx, p, end); {
		case err != nil:
			return "", err
		case wrong != "":
			return fmt.Sprintf("it does not continue the %d entries with root %s at which a fail-over has ended %s", end.Size, end.Root, end.Origin), nil
		case problem != "" && was.Size > end.Size:
			return fmt.Sprintf("it has failed over with the first %d entries of %s, and %d were seen before: scribe reconcile brings back "+
				"what the lost region had, and the audit goes on with a new state", end.Size, end.Origin, was.Size), nil
		}
	}
	return problem, nil
}
