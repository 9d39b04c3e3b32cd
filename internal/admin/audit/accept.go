package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Source is the interface common to everything that can be audited.
type Source interface {
	Tree
	Name() string
	// Checkpoint returns the source's newest signed checkpoint.
	Checkpoint(ctx context.Context) (note string, err error)
	// KeyChanges returns the ledger's signing key changes (sign.Change), oldest first.
	KeyChanges(ctx context.Context) ([]string, error)
}

// acceptCheckpoint verifies the source's checkpoint against the trusted keys and the previous
// checkpoint. It then saves the checkpoint, because the signature commits the log to that
// checkpoint even if the entries later fail the audit. If there is nothing to audit, it returns nil
// and records the reason in r. If mayLag is set, a checkpoint older than the previous one is not a
// finding.
func (a *Auditor) acceptCheckpoint(ctx context.Context, s Source, mayLag bool, r *Report) (*treeCursor, error) {
	if len(a.state.Keys.Current) == 0 {
		return nil, ErrNoKey
	}
	note, err := s.Checkpoint(ctx)
	if err != nil {
		return nil, err
	}
	r.Note, r.Before, r.NoValues = note, a.state.Audited(), a.opts.NoValues
	reject := func(kind Kind, problem string) (*treeCursor, error) {
		r.add(Finding{Kind: kind, File: s.Name(), Problem: problem})
		return nil, nil
	}
	c, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return reject(KindCheckpoint, err.Error())
	}
	was := a.state.Checkpoint
	// checked before the signature, whose key may have been retired since
	if mayLag && c.Origin == was.Origin && c.Size < was.Size {
		r.Checkpoint, r.Behind = c, true
		return nil, nil
	}
	keys, problem, err := a.findSigners(ctx, s, note)
	if err != nil {
		return nil, err
	}
	// Another user of the state may have pinned a checkpoint that is not published yet.
	pin := a.state.Pin
	lags := c.Origin == pin.Origin && was.Size <= c.Size && c.Size < pin.Size
	if lags && (problem != "" || !isFeed(s)) {
		r.Checkpoint, r.Behind = c, true
		return nil, nil
	}
	if problem != "" {
		return reject(KindCheckpoint, problem)
	}
	if a.opts.Policy != nil {
		if err := a.opts.Policy(note, keys.Permanent()); err != nil {
			return reject(KindCheckpoint, err.Error())
		}
	}
	r.Checkpoint = c
	if lags {
		_, proof, err := s.Consistency(ctx, c.Size, pin.Size)
		if err != nil {
			return nil, fmt.Errorf("checking against the pinned checkpoint of %d entries: %w", pin.Size, err)
		}
		if merkle.VerifyConsistency(c.Size, pin.Size, c.Root, pin.Root, proof) != nil {
			return reject(KindHistory, fmt.Sprintf("its %d entries are not the first of the %d seen before; keep both "+
				"checkpoints as evidence", c.Size, pin.Size))
		}
	} else {
		was, pin = pin, sign.Signed{Checkpoint: c, Note: note}
	}
	p := &treeCursor{tree: s, to: c, frontier: a.state.currentFrontier()}
	if problem, err = findInconsistency(ctx, p, was.Checkpoint); err != nil {
		return nil, err
	}
	if was.Origin != "" && was.Origin != c.Origin {
		if problem, err = a.checkNewOrigin(ctx, s, p, was.Checkpoint, &keys, problem); err != nil {
			return nil, err
		} else if problem == "" {
			r.FormerOrigin = was.Origin
		}
	}
	if problem != "" {
		f := Finding{Kind: KindHistory, File: s.Name(), Problem: problem + "; keep both checkpoints as evidence"}
		if _, err := sign.Open(was.Note, allKeys(keys, nil)...); err == nil && was.Origin == c.Origin && 0 < was.Size && was.Size <= c.Size {
			if root, _, err := p.proveRoot(ctx, was.Size); err == nil && root != was.Root {
				f.Subject, f.Fork = c.Origin, &[2]string{was.Note, note}
			}
		}
		r.add(f)
		return nil, nil
	}
	if !slices.Equal(keys.Permanent(), a.state.Keys.Permanent()) {
		r.NewKeys = keys.Permanent()
	}
	if !slices.Equal(keys.Given, a.state.Keys.Given) {
		a.state.answers = nil // A new key may have signed skipped answers.
	}
	a.state.Keys, a.state.Pin = keys, pin
	a.state.Checkpoint, a.state.Source = sign.Signed{Checkpoint: c, Note: note}, s.Name()
	r.isAccepted = true
	return p, cmp.Or(a.saveState(), a.catalog.openFor(ctx, p, a.opts.All))
}

// findSigners is signersOf for the trusted keys, or else for those that the user gives now.
func (a *Auditor) findSigners(ctx context.Context, s Source, note string) (keys trust.Keys, problem string, err error) {
	keys, problem, err = signersOf(ctx, s, note, a.state.Keys, a.state.Pin)
	isUntrusted := problem != "" || errors.Is(err, ErrOtherKey)
	if !isUntrusted || a.opts.Reread == nil {
		return keys, problem, err
	}
	reread := a.opts.Reread(a.state.Keys, a.state.Pin)
	if reread.Equal(a.state.Keys) {
		return keys, problem, err
	}
	newKeys, newProblem, newErr := signersOf(ctx, s, note, reread, a.state.Pin)
	if newProblem != "" || newErr != nil {
		// A mistaken key file must not accuse the ledger.
		return keys, problem, err
	}
	return newKeys, "", nil
}

// isFeed reports whether s is a server, which can prove sizes beyond its checkpoint.
func isFeed(s Source) bool {
	_, ok := s.(Feed)
	return ok
}

// findInconsistency explains why p's checkpoint does not extend an earlier checkpoint, which is
// passed as was. It returns "" if they are consistent. The origins may differ, as they do after a
// restore or failover.
func findInconsistency(ctx context.Context, p *treeCursor, was tlog.Checkpoint) (string, error) {
	c := p.to
	switch {
	case c.Size == 0 && c.Root != merkle.EmptyRoot():
		return fmt.Sprintf("it has no entries but has root %s", c.Root), nil
	case was.Size == 0:
		return "", nil
	case c.Size == was.Size && c.Root != was.Root:
		return fmt.Sprintf("its %d entries have root %s, but previously had root %s", c.Size, c.Root, was.Root), nil
	case c.Size < was.Size:
		return fmt.Sprintf("it has %d entries, but %d were seen before", c.Size, was.Size), nil
	}
	root, _, err := p.proveRoot(ctx, was.Size)
	switch {
	case isUnproven(err):
		return fmt.Sprintf("there is no valid proof that its %d entries extend the %d seen before: %v", c.Size, was.Size, err), nil
	case err == nil && root != was.Root:
		return fmt.Sprintf("the first %d of its %d entries differ from those seen before", was.Size, c.Size), nil
	}
	return "", err
}

// checkNewOrigin refines the result of findInconsistency after a failover or restore. It checks a
// trusted statement of the root at which the earlier checkpoint's origin ended, if there is one, and
// adds it to keys. It returns ErrEntriesLost instead of a problem that a declared loss explains.
func (a *Auditor) checkNewOrigin(ctx context.Context, s Source, p *treeCursor, was tlog.Checkpoint, keys *trust.Keys, problem string) (string, error) {
	trusted := slices.Concat(a.state.Keys.Permanent(), keys.Permanent())
	changes, err := s.KeyChanges(ctx)
	if err != nil {
		return "", err
	}
	for _, text := range changes {
		change, signed, err := sign.ParseChange(text, trusted...)
		end, ok := change.End()
		if err != nil || !ok || end.Origin != was.Origin || !slices.ContainsFunc(signed, func(k string) bool { return slices.Contains(trusted, k) }) {
			continue
		}
		switch wrong, err := findInconsistency(ctx, p, end); {
		case err != nil:
			return "", err
		case wrong != "":
			return fmt.Sprintf("it does not continue the %d entries with root %s at which a failover ended %s", end.Size, end.Root, end.Origin), nil
		case problem != "" && was.Size > end.Size:
			return "", fmt.Errorf("%w: the ledger has failed over and has lost the entries %d to %d of %s: run scribe reconcile "+
				"to recover the old members' writes, then run scribe trust accept-loss", ErrEntriesLost, end.Size, was.Size-1, was.Origin)
		}
		*keys = keys.Follow(text)
	}
	if kept, isDeclared := trust.KeptEntries(changes, was.Origin, p.to.Origin); problem != "" && isDeclared && kept < was.Size {
		return "", fmt.Errorf("%w: the ledger was restored and has lost some or all of the entries %d to %d of %s: keep a copy "+
			"of the state file, then run scribe trust accept-loss", ErrEntriesLost, kept, was.Size-1, was.Origin)
	}
	return problem, nil
}
