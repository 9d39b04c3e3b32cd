package writeplan

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// prefetchedKeys is the number of keys that are read from the key store together.
const prefetchedKeys = 256

// LookUpAhead finds the stored subjects for a chain in one call, so that the reads of evicted segments
// overlap. It ignores errors, because LookUp then reports them for the command that they concern.
func (p *Plan) LookUpAhead(ctx context.Context, cmds []*ledger.Command) {
	if len(cmds) < 2 || p.revision == 0 || !p.Ledger.HasEvictedSegments() {
		return
	}
	var keys [][]byte
	starts := []int{0} // of each command's keys
	for _, cmd := range cmds {
		keys = appendInheritingKeys(keys, cmd.Ops)
		starts = append(starts, len(keys))
	}
	found, err := p.Ledger.FindSubjects(ctx, keys, p.size)
	if err != nil {
		return
	}
	p.stored = make(map[*ledger.Command][]ledger.KeySubject, len(cmds))
	for i, cmd := range cmds {
		p.stored[cmd] = found[starts[i]:starts[i+1]]
	}
}

// LookUp returns the facts about the next command of the chain, and adds what they assume to the
// plan's guard. It stops at the first fact that decides about the whole command. Unless
// isCurrent is set, it returns ledger.ErrStaleLookups for a late resend.
func (p *Plan) LookUp(ctx context.Context, cmd *ledger.Command, isCurrent bool) (Facts, error) {
	if cmd.Resend != nil {
		f, err := p.checkResend(ctx, cmd, isCurrent)
		isSettled := f.isIdempotencyKeyUsed || f.isClaimUsed || f.mayBeForgotten
		if isSettled || err != nil {
			return f, err
		}
	}

	rules, err := p.checkRules(cmd)
	if err != nil {
		return Facts{}, LookupError(ctx, err)
	}
	if rules.violation == nil {
		rules.violation = p.checkExpiries(cmd)
	}
	// The first attempt may precede the rules. Its retry must get its receipt, and not a violation.
	if rules.violation != nil || p.mustDetectRetry(cmd) {
		isIdempotencyKeyUsed := p.isUsed(cmd.IdempotencyKey)
		isClaimUsed := slices.ContainsFunc(cmd.Claims, func(c *command.Claim) bool {
			return p.isUsed(c.Key)
		})
		if isIdempotencyKeyUsed || isClaimUsed {
			return Facts{isIdempotencyKeyUsed: isIdempotencyKeyUsed, isClaimUsed: isClaimUsed}, nil
		}
	}
	if rules.violation != nil || p.hasNoSubjects() {
		return rules, nil
	}

	err = p.checkErasures(ctx, cmd)
	if isRejection(err) {
		return Facts{erased: err}, nil
	}
	if err != nil {
		return Facts{}, LookupError(ctx, err)
	}
	sources, err := p.lookUpSources(ctx, cmd)
	if err != nil {
		return Facts{}, LookupError(ctx, err)
	}
	return Facts{sources: sources, demands: rules.demands}, nil
}

// mustDetectRetry reports whether a retry of cmd could be planned differently from its first
// attempt. Applying a write detects any other retry, without a lookup here.
func (p *Plan) mustDetectRetry(cmd *ledger.Command) bool {
	if p.Keys == nil {
		return false
	}
	mayNameErasedSubject := p.Ledger.Erasure().HasStatuses() && hasSubject(cmd.Ops)
	if mayNameErasedSubject {
		return true
	}
	// The subjects of the command's keys may have changed since the first attempt.
	return p.revision > 0 && p.dependsOnSubjects(cmd)
}

// isUsed reports whether a write has used an idempotency key. It ignores errors, because the
// lookups that precede a proposal report them.
func (p *Planner) isUsed(key string) bool {
	if key == "" {
		return false
	}
	first, _ := p.Ledger.FindOutcome(key)
	return first != nil
}

// checkErasures enforces cmd.UnlessErased, and rejects a condition on a value that has since been
// erased.
func (p *Plan) checkErasures(ctx context.Context, cmd *ledger.Command) error {
	if cmd.UnlessErased && p.Keys != nil && hasSubject(cmd.Ops) {
		p.checksErased = true
		if err := p.checkNeverErased(ctx, cmd); err != nil {
			return err
		}
	}
	canChange, err := p.Ledger.CheckErasures(ctx, cmd, p.size)
	if canChange {
		p.guard.HasErasures = true
	}
	return err
}

// checkNeverErased returns a *ledger.SubjectError if a put names a subject that was ever erased.
func (p *Plan) checkNeverErased(ctx context.Context, cmd *ledger.Command) error {
	var names []string
	var puts []int // for each name
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Subject != "" {
			names = append(names, p.tenants.qualify(cmd, op))
			puts = append(puts, i)
		}
	}
	// The earlier values of a writer without a tenant may have had the subject without a tenant.
	includesPlainNames := cmd.Tenant == ""
	erased, err := p.Keys.FindErased(ctx, names, includesPlainNames)
	if err != nil {
		return err
	}
	if i := slices.Index(erased, true); i >= 0 {
		return &ledger.SubjectError{NamesErased: true, OpIndex: puts[i]}
	}
	return nil
}

// lookUpSources returns the subjects that the puts of cmd can inherit, with their encryption keys
// if the puts need them.
func (p *Plan) lookUpSources(ctx context.Context, cmd *ledger.Command) ([]subjectSource, error) {
	if !canInherit(cmd.Ops) {
		return nil, nil
	}
	// Finding no subject is also an assumption, which a concurrent put can invalidate.
	p.guard.HasSubjects = true
	stored, err := p.lookUpStoredSubjects(ctx, cmd)
	if err != nil {
		return nil, err
	}
	sources := p.withoutAccounts(cmd, findSources(cmd.Ops, stored))

	_, hasAdd := findAdd(cmd, sources)
	needsKeys := p.Keys != nil && !hasAdd
	if !needsKeys {
		// No put will inherit, so an outage of the key store must not affect the write.
		return sources, nil
	}
	if err := p.readKeys(ctx, sources); err != nil {
		return nil, err
	}
	return sources, nil
}

// lookUpStoredSubjects returns the subject in the ledger of each op that can inherit, or nothing if
// the ledger has never had a subject.
func (p *Plan) lookUpStoredSubjects(ctx context.Context,
	cmd *ledger.Command) ([]ledger.KeySubject, error) {
	if p.revision == 0 {
		return nil, nil
	}
	if found, ok := p.stored[cmd]; ok {
		return found, nil
	}
	return p.Ledger.FindSubjects(ctx, appendInheritingKeys(nil, cmd.Ops), p.size)
}

func appendInheritingKeys(keys [][]byte, ops []ledger.WriteOp) [][]byte {
	for i := range ops {
		if ops[i].CanInherit() {
			keys = append(keys, ops[i].Key)
		}
	}
	return keys
}

// readKeys reads the encryption keys of the stored values among sources. It stops at the first one
// that is erased or missing, because the write is rejected at that put.
func (p *Plan) readKeys(ctx context.Context, sources []subjectSource) error {
	reader := p.Keys.NewReader(true) // the revision makes the write stale if a key is erased
	for group := range slices.Chunk(sources, prefetchedKeys) {
		if len(group) > 1 {
			reader.Prefetch(ctx, idsOf(group))
		}
		for i := range group {
			s := &group[i]
			if s.name != "" {
				continue
			}
			key, err := reader.Key(ctx, s.id)
			switch {
			case err == nil:
				s.key = key
			case errors.Is(err, subject.ErrErased):
				s.isErased = true
				s.hasExpired = errors.Is(err, subject.ErrExpired)
				return nil
			case errors.As(err, new(*subject.MissingKeyError)):
				s.isMissing = true
				return nil
			default:
				// An outage says nothing about the subject. The write fails, and can be repeated.
				return err
			}
		}
	}
	return nil
}

func idsOf(sources []subjectSource) (ids []erasure.KeyID) {
	for _, s := range sources {
		if s.name == "" {
			ids = append(ids, s.id)
		}
	}
	return ids
}
