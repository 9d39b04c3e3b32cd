package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// prefetchedKeys is the number of inherited keys that are read from the key store together.
const prefetchedKeys = 256

// A plannedWrite is a client's write after the rules of subjects were applied to it.
type plannedWrite struct {
	cmd      *ledger.Command // to propose, unless result is set
	result   *ledger.Result  // of a retry, or of a rejected write
	inherits bool            // a put of cmd has inherited its subject
}

// isRejected reports whether the write has failed a rule of subjects.
func (w plannedWrite) isRejected() bool {
	return w.result != nil && (errors.As(w.result.Err, new(*ledger.SubjectError)) || errors.As(w.result.Err, new(*ledger.ErasedError)) ||
		errors.As(w.result.Err, new(*ledger.AddError)))
}

// resultOf returns the result of the write, given that of its proposal, if it had one.
func (w plannedWrite) resultOf(proposed ledger.Result) ledger.Result {
	if w.result != nil {
		return *w.result
	}
	proposed.Receipt.Inherited = w.inherits && proposed.Err == nil
	return proposed
}

// A subjectPlan applies the rules of subjects to a chain of writes, as of one state of the ledger.
type subjectPlan struct {
	*encrypter
	revision, size uint64
	guard          command.Guard                    // for the whole chain
	inherited      map[*ledger.WriteOp]*subject.Key // not by name, which tenants can have in common
	tenants        subjectTenants
	checksErased   bool // a write requires that its subjects were never erased
}

// prepare turns a prefix of cmds, with at least one command, into encrypted commands or results.
// Every client write passes through it. A put that neither names a subject nor opts out gets the
// subject of its key, and a condition on a value that has since been erased fails.
//
// The prefix ends before a command whose result depends on an earlier one, and after a rejected
// command with several ops. prepare returns nil if cmds can be proposed as they are.
func (e *encrypter) prepare(ctx context.Context, cmds []*ledger.Command) ([]plannedWrite, error) {
	if e.keys == nil && e.ledger.Erasure().Revision == 0 {
		_, err := e.encrypt(ctx, cmds, nil)
		return nil, err
	}
	plan, writes, err := e.plan(ctx, cmds)
	if err == nil && slices.ContainsFunc(writes, plannedWrite.isRejected) { // this member may lag
		if err = e.barrier(ctx); err == nil {
			plan, writes, err = e.plan(ctx, cmds)
		}
	}
	if err != nil {
		return nil, err
	}
	proposed, err := e.encrypt(ctx, commandsOf(writes), plan)
	if err != nil {
		return nil, err
	}
	// After an erasure since the plan, encrypt may have chosen the subject's next key. Any later erasure
	// covers the chosen key, and so makes the write stale or erases it.
	if plan.checksErased && e.ledger.Erasure().Revision != plan.revision {
		if err := e.barrier(ctx); err != nil { // enforces the deadline
			return nil, err
		}
		return e.prepare(ctx, cmds)
	}
	for i := range writes {
		if w := &writes[i]; w.result == nil {
			w.cmd, proposed = proposed[0], proposed[1:]
		} else if w.isRejected() {
			// A failed condition takes precedence, as in creating a key that exists.
			if _, err := e.ledger.EvaluateWrite(ctx, w.cmd); err != nil {
				w.result.Err = lookupError(ctx, err)
			}
		}
	}
	return writes, nil
}

// commandsOf returns the commands to propose.
func commandsOf(writes []plannedWrite) []*ledger.Command {
	cmds := make([]*ledger.Command, 0, len(writes))
	for _, w := range writes {
		if w.result == nil {
			cmds = append(cmds, w.cmd)
		}
	}
	return cmds
}

// plan is prepare without the encryption.
func (e *encrypter) plan(ctx context.Context, cmds []*ledger.Command) (*subjectPlan, []plannedWrite, error) {
	// With the revision 0, the size must precede the first encrypted value. With any other, it must
	// include the statuses of that revision.
	p := &subjectPlan{encrypter: e, size: e.ledger.NextSeq(), revision: e.ledger.Erasure().Revision}
	if p.revision > 0 {
		p.size = e.ledger.NextSeq()
	}
	writes := make([]plannedWrite, 0, len(cmds))
	var chosen map[string]bool // the keys whose subjects earlier commands choose
	for i, cmd := range cmds {
		if chosen != nil && slices.ContainsFunc(cmd.Ops, func(op ledger.WriteOp) bool { return op.CanInherit() && chosen[string(op.Key)] }) {
			break
		}
		w := plannedWrite{cmd: cmd, result: e.resolveRetry(ctx, cmd)}
		if w.result == nil {
			if err := p.apply(ctx, &w); err != nil {
				if w.result = (&ledger.Result{Err: err}); !w.isRejected() {
					return nil, nil, lookupError(ctx, err)
				}
			}
		}
		if w.isRejected() && command.Dependent(cmd.Ops) > 0 && len(commandsOf(writes)) > 0 {
			break // its conditions must see the earlier commands
		}
		if writes = append(writes, w); i+1 == len(cmds) || len(cmd.Ops) > 1 && w.isRejected() {
			break
		}
		if cmd.CannotInherit {
			cmd = w.cmd // which may have opted out
		}
		for j := range cmd.Ops {
			if op := &cmd.Ops[j]; op.IsPut() && !op.CanInherit() {
				if chosen == nil {
					chosen = make(map[string]bool)
				}
				chosen[string(op.Key)] = true
			}
		}
	}
	if p.guard.Size = p.size; e.level() < command.LevelGuard {
		p.guard = command.Guard{}
	}
	return p, writes, nil
}

// apply checks the conditions of w against the erasures, and gives its puts their subjects.
func (p *subjectPlan) apply(ctx context.Context, w *plannedWrite) error {
	if err := p.chooseTenants(ctx, w.cmd); err != nil {
		return err
	}
	if err := p.checkNeverErased(ctx, w.cmd); err != nil {
		return err
	}
	canChange, err := p.ledger.CheckErasures(ctx, w.cmd, p.size)
	p.guard.HasErasures = p.guard.HasErasures || canChange
	if err != nil || !canInherit(w.cmd.Ops) {
		return err
	}
	p.guard.HasSubjects = true
	sources, err := p.findSources(ctx, w.cmd.Ops)
	if err != nil || len(sources) == 0 {
		return err
	}
	if i := slices.IndexFunc(sources, func(s subjectSource) bool { return w.cmd.Ops[s.index].Add != nil }); i >= 0 {
		return &ledger.AddError{OpIndex: sources[i].index, Balance: command.Balance{Failure: command.HasSubject}}
	}
	if w.cmd.CannotInherit {
		return p.optOut(w, sources)
	}
	if p.keys == nil {
		return &ledger.SubjectError{OpIndex: sources[0].index, Reason: "this node has no key store"}
	}
	cmd, reader := *w.cmd, p.keys.NewReader(true) // the revision makes the write stale if a key is erased
	cmd.Ops = slices.Clone(cmd.Ops)
	for group := range slices.Chunk(sources, prefetchedKeys) {
		if len(group) > 1 {
			reader.Prefetch(ctx, keysOf(group))
		}
		for _, s := range group {
			if cmd.Ops[s.index].Subject, err = p.inherit(ctx, &reader, s, &cmd.Ops[s.index]); err != nil {
				return err
			}
		}
	}
	w.cmd, w.inherits = &cmd, true
	return nil
}

// optOut leaves the puts of sources unencrypted, as a client that predates inheritance expects. It
// rejects the write instead if one of them is under a tenant's prefix, or if inheritance is strict.
func (p *subjectPlan) optOut(w *plannedWrite, sources []subjectSource) error {
	cmd, table := *w.cmd, p.ledger.Access()
	cmd.Ops = slices.Clone(cmd.Ops)
	for _, s := range sources {
		op := &cmd.Ops[s.index]
		if p.isStrict || table.HasTenants() && table.TenantOf(op.Key) != "" {
			return &ledger.SubjectError{OpIndex: s.index, Reason: "this client cannot check the receipt of a write that inherits it " +
				"(upgrade the client, or send X-Scribe-Inherit-Subject: 1)"}
		}
		op.NoSubject = true
	}
	w.cmd = &cmd
	return nil
}

// checkNeverErased enforces cmd.UnlessErased. For a writer without a tenant, it also checks the name's
// subject without a tenant, which that writer's earlier values may have had.
func (p *subjectPlan) checkNeverErased(ctx context.Context, cmd *ledger.Command) error {
	if !cmd.UnlessErased || p.keys == nil || !hasSubject(cmd.Ops) {
		return nil
	}
	p.checksErased = true
	var names []string
	var puts []int // for each name
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Subject != "" {
			names, puts = append(names, p.tenants.qualify(cmd, op)), append(puts, i)
		}
	}
	erased, err := p.keys.FindErased(ctx, names, cmd.Tenant == "")
	if i := slices.Index(erased, true); i >= 0 && err == nil {
		return &ledger.SubjectError{NamesErased: true, OpIndex: puts[i]}
	}
	return err
}

func canInherit(ops []ledger.WriteOp) bool {
	for i := range ops {
		if ops[i].CanInherit() {
			return true
		}
	}
	return false
}

// A subjectSource is the subject that the put at index inherits: the name in an earlier op, or else
// the key of an encrypted value.
type subjectSource struct {
	index int
	name  string
	key   erasure.KeyID
}

func keysOf(sources []subjectSource) (ids []erasure.KeyID) {
	for _, s := range sources {
		if s.name == "" {
			ids = append(ids, s.key)
		}
	}
	return ids
}

// findSources returns the subjects that the puts of one command inherit, in order.
func (p *subjectPlan) findSources(ctx context.Context, ops []ledger.WriteOp) (sources []subjectSource, err error) {
	var keys [][]byte
	var stored []ledger.KeySubject
	if p.revision > 0 {
		for i := range ops {
			if ops[i].CanInherit() {
				keys = append(keys, ops[i].Key)
			}
		}
		if stored, err = p.ledger.FindSubjects(ctx, keys, p.size); err != nil {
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
					s.key = stored[0].Key
				}
				stored = stored[1:]
			}
			if s.index = i; s.name != "" || s.key.Generation > 0 {
				sources = append(sources, s)
			}
		case op.IsPut():
			if chosen == nil {
				chosen = make(map[string]subjectSource)
			}
			envelope, _ := erasure.ParseEnvelope(op.ContentType)
			chosen[string(op.Key)] = subjectSource{name: op.Subject, key: envelope.Key}
		}
	}
	return sources, nil
}

// inherit returns the name of the subject that op inherits. The new value is encrypted with the key
// of the old one. Choosing a key by name could create one for a subject that was just erased.
func (p *subjectPlan) inherit(ctx context.Context, reader *subject.Reader, s subjectSource, op *ledger.WriteOp) (string, error) {
	reject := func(reason string) (string, error) { return "", &ledger.SubjectError{OpIndex: s.index, Reason: reason} }
	if len(op.ContentType) > erasure.MaxContentTypeBytes {
		return reject(fmt.Sprintf("the content type of a value with a subject can have at most %d bytes", erasure.MaxContentTypeBytes))
	}
	if s.name != "" {
		return s.name, nil
	}
	switch key, err := reader.Key(ctx, s.key); {
	case errors.Is(err, subject.ErrErased):
		return reject("that subject was erased")
	case errors.As(err, new(*subject.MissingKeyError)):
		return reject("the key store lacks that subject's key")
	case err != nil:
		return "", err
	default:
		if p.inherited == nil {
			p.inherited = make(map[*ledger.WriteOp]*subject.Key)
		}
		p.inherited[op] = key
		return key.Name, nil
	}
}
