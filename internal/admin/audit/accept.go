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
	c, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		r.add(Finding{Kind: KindCheckpoint, File: s.Name(), Problem: err.Error()})
		return nil, nil
	}

	x := acceptance{auditor: a, source: s, report: r, note: note, facts: acceptanceFacts{
		seen: c, previous: a.state.Checkpoint.Checkpoint, pin: a.state.Pin.Checkpoint,
		mayLag: mayLag, isFeed: isFeed(s), hasPassed: make(map[acceptanceStep]bool),
	}}
	var finding *Finding // of the last step
	verdict, step := decideAcceptance(&x.facts)
	for verdict == undecided {
		finding, err = x.runStep(ctx, step)
		if step == stepPinProof && errors.Is(err, merkle.ErrRange) {
			// The server lacks pinned entries. It may only lag, so this is no finding.
			verdict = behind
			break
		}
		if err != nil {
			return nil, err
		}
		x.facts.hasPassed[step] = finding == nil
		verdict, step = decideAcceptance(&x.facts)
	}

	switch verdict {
	case behind:
		r.Checkpoint, r.Behind = c, true
		return nil, nil
	case rejected:
		r.add(*finding)
		return nil, nil
	}
	return x.cursor, x.save(ctx)
}

// An acceptance is the I/O around decideAcceptance, for one checkpoint.
type acceptance struct {
	auditor *Auditor
	source  Source
	report  *Report
	note    string
	facts   acceptanceFacts

	keys   trust.Keys  // to trust from now on; set by stepSignature
	cursor *treeCursor // set by stepHistory
}

// runStep returns the finding of one step, or nil if the checkpoint passes.
func (x *acceptance) runStep(ctx context.Context, step acceptanceStep) (*Finding, error) {
	switch step {
	case stepSignature:
		return x.checkSignature(ctx)
	case stepPolicy:
		return x.checkPolicy(), nil
	case stepPinProof:
		return x.checkPinProof(ctx)
	}
	return x.checkHistory(ctx)
}

func (x *acceptance) reject(kind Kind, problem string) *Finding {
	return &Finding{Kind: kind, File: x.source.Name(), Problem: problem}
}

func (x *acceptance) checkSignature(ctx context.Context) (*Finding, error) {
	keys, problem, err := x.auditor.findSigners(ctx, x.source, x.note)
	if err != nil {
		return nil, err
	}
	if problem != "" {
		return x.reject(KindCheckpoint, problem), nil
	}
	x.keys = keys
	return nil, nil
}

// checkPolicy also puts the checkpoint into the report, because it is now known to be the ledger's.
func (x *acceptance) checkPolicy() *Finding {
	if policy := x.auditor.opts.Policy; policy != nil {
		if err := policy(x.note, x.keys.Permanent()); err != nil {
			return x.reject(KindCheckpoint, err.Error())
		}
	}
	x.report.Checkpoint = x.facts.seen
	return nil
}

func (x *acceptance) checkPinProof(ctx context.Context) (*Finding, error) {
	c, pin := x.facts.seen, x.facts.pin
	_, proof, err := x.source.Consistency(ctx, c.Size, pin.Size)
	if err != nil {
		return nil, fmt.Errorf("checking against the pinned checkpoint of %d entries: %w", pin.Size, err)
	}
	if merkle.VerifyConsistency(c.Size, pin.Size, c.Root, pin.Root, proof) != nil {
		return x.reject(KindHistory, fmt.Sprintf("its %d entries are not the first of the %d seen before; keep both "+
			"checkpoints as evidence", c.Size, pin.Size)), nil
	}
	return nil, nil
}

// checkHistory checks that the checkpoint extends the newest accepted one that precedes it.
func (x *acceptance) checkHistory(ctx context.Context) (*Finding, error) {
	a, c := x.auditor, x.facts.seen
	earlier := a.state.Pin
	if x.facts.isBeforePin() {
		earlier = a.state.Checkpoint
	}

	x.cursor = &treeCursor{tree: x.source, to: c, frontier: a.state.currentFrontier()}
	problem, err := findInconsistency(ctx, x.cursor, earlier.Checkpoint)
	if err != nil {
		return nil, err
	}

	hasNewOrigin := earlier.Origin != "" && earlier.Origin != c.Origin
	if hasNewOrigin {
		problem, err = a.checkNewOrigin(ctx, x.source, x.cursor, earlier.Checkpoint, &x.keys, problem)
		if err != nil {
			return nil, err
		}
	}

	if problem != "" {
		finding := x.reject(KindHistory, problem+"; keep both checkpoints as evidence")
		if x.provesFork(ctx, earlier) {
			finding.Subject, finding.Fork = c.Origin, &[2]string{earlier.Note, x.note}
		}
		return finding, nil
	}
	if hasNewOrigin {
		x.report.FormerOrigin = earlier.Origin
	}
	return nil, nil
}

// provesFork reports whether the ledger has signed two roots for the same entries. A missing proof, a
// smaller ledger or an earlier note that does not verify is a finding too, but convinces nobody else.
func (x *acceptance) provesFork(ctx context.Context, earlier sign.Signed) bool {
	if _, err := sign.Open(earlier.Note, allKeys(x.keys, nil)...); err != nil {
		return false
	}
	c := x.facts.seen
	mustBePrefix := earlier.Origin == c.Origin && 0 < earlier.Size && earlier.Size <= c.Size
	if !mustBePrefix {
		return false
	}
	root, _, err := x.cursor.proveRoot(ctx, earlier.Size)
	return err == nil && root != earlier.Root
}

// save stores the accepted checkpoint and its keys.
func (x *acceptance) save(ctx context.Context) error {
	a, r := x.auditor, x.report
	if !slices.Equal(x.keys.Permanent(), a.state.Keys.Permanent()) {
		r.NewKeys = x.keys.Permanent()
	}
	if !slices.Equal(x.keys.Given, a.state.Keys.Given) {
		a.state.answers = nil // A new key may have signed skipped answers.
	}

	signed := sign.Signed{Checkpoint: x.facts.seen, Note: x.note}
	if !x.facts.isBeforePin() {
		a.state.Pin = signed
	}
	a.state.Keys, a.state.Checkpoint, a.state.Source = x.keys, signed, x.source.Name()
	r.isAccepted = true
	return cmp.Or(a.saveState(), a.catalog.openFor(ctx, x.cursor, a.opts.All))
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
