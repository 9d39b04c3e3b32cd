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

// Facts are what the ledger and the key store say about one write.
type Facts struct {
	isKeyUsed, isClaimUsed bool // an earlier write had its idempotency key, or that of one of its ops
	// erased is a *ledger.SubjectError or a *ledger.ErasedError if the write excludes an erasure that has happened.
	erased  error
	sources []subjectSource
}

// A subjectSource is the subject that the put at index inherits: the name in an earlier op, or else
// the key of an encrypted value.
type subjectSource struct {
	index   int
	name    string
	id      erasure.KeyID
	key     *subject.Key // of id, if the put needs it
	problem string       // why that key cannot be used
}

// LookUp returns the facts about the next command of the chain, and adds what they assume to the plan's guard.
func (p *Plan) LookUp(ctx context.Context, cmd *ledger.Command) (f Facts, err error) {
	if p.hasNoSubjects() {
		return f, nil
	}
	// Applying a write detects any other retry, without this lookup.
	if p.Keys != nil && ((p.Ledger.Erasure().HasStatuses() && hasSubject(cmd.Ops)) || (p.revision > 0 && p.dependsOnSubjects(cmd))) {
		f.isKeyUsed = p.isUsed(cmd.IdempotencyKey)
		f.isClaimUsed = slices.ContainsFunc(cmd.Claims, func(c *command.Claim) bool { return p.isUsed(c.Key) })
		if f.isKeyUsed || f.isClaimUsed {
			return f, nil
		}
	}
	if err = p.findTenants(ctx, cmd); err == nil {
		err = p.checkErasures(ctx, cmd)
	}
	if (Write{Err: err}).IsRejected() {
		return Facts{erased: err}, nil
	}
	if err == nil && canInherit(cmd.Ops) {
		p.guard.HasSubjects = true
		if f.sources, err = p.findSources(ctx, cmd.Ops); err == nil && p.Keys != nil && !cmd.CannotInherit && findAdd(cmd, f.sources) < 0 {
			err = p.readKeys(ctx, f.sources)
		}
	}
	if err != nil {
		return f, LookupError(ctx, err)
	}
	return f, nil
}

// isUsed reports whether a write has used an idempotency key. It ignores errors, because the lookups
// that precede a proposal report them.
func (p *Planner) isUsed(key string) bool {
	if key == "" {
		return false
	}
	first, _ := p.Ledger.FindOutcome(key)
	return first != nil
}

// checkErasures enforces cmd.UnlessErased, and rejects a condition on a value that has since been erased.
func (p *Plan) checkErasures(ctx context.Context, cmd *ledger.Command) error {
	if cmd.UnlessErased && p.Keys != nil && hasSubject(cmd.Ops) {
		p.checksErased = true
		var names []string
		var puts []int // for each name
		for i := range cmd.Ops {
			if op := &cmd.Ops[i]; op.Subject != "" {
				names, puts = append(names, p.tenants.qualify(cmd, op)), append(puts, i)
			}
		}
		// The earlier values of a writer without a tenant may have had the subject without a tenant.
		if erased, err := p.Keys.FindErased(ctx, names, cmd.Tenant == ""); err != nil {
			return err
		} else if i := slices.Index(erased, true); i >= 0 {
			return &ledger.SubjectError{NamesErased: true, OpIndex: puts[i]}
		}
	}
	canChange, err := p.Ledger.CheckErasures(ctx, cmd, p.size)
	p.guard.HasErasures = p.guard.HasErasures || canChange
	return err
}

// findSources returns the subjects that the puts of one command inherit, in order.
func (p *Plan) findSources(ctx context.Context, ops []ledger.WriteOp) (sources []subjectSource, err error) {
	var keys [][]byte
	var stored []ledger.KeySubject
	if p.revision > 0 {
		for i := range ops {
			if ops[i].CanInherit() {
				keys = append(keys, ops[i].Key)
			}
		}
		if stored, err = p.Ledger.FindSubjects(ctx, keys, p.size); err != nil {
			return nil, err
		}
	}
	var chosen map[string]subjectSource // by the earlier ops
	for i := range ops {
		switch op := &ops[i]; {
		case op.CanInherit():
			s, isChosen := chosen[string(op.Key)]
			if len(stored) > 0 {
				if !isChosen {
					s.id = stored[0].Key
				}
				stored = stored[1:]
			}
			s.index = i
			if s.name != "" || s.id.Generation > 0 {
				sources = append(sources, s)
			}
		case op.IsPut():
			if chosen == nil {
				chosen = make(map[string]subjectSource)
			}
			envelope, _ := erasure.ParseEnvelope(op.ContentType)
			chosen[string(op.Key)] = subjectSource{name: op.Subject, id: envelope.Key}
		}
	}
	return sources, nil
}

// readKeys reads the keys of the stored values among sources. The new value is encrypted with the key of
// the old one, because choosing a key by name could create one for a subject that was just erased.
func (p *Plan) readKeys(ctx context.Context, sources []subjectSource) (err error) {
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
			switch s.key, err = reader.Key(ctx, s.id); {
			case err == nil:
				continue
			case errors.Is(err, subject.ErrErased):
				s.problem = "that subject was erased"
			case errors.As(err, new(*subject.MissingKeyError)):
				s.problem = "the key store lacks that subject's key"
			default:
				return err
			}
			return nil // The write is rejected at this put.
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
