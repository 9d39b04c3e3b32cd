package reconcile

import (
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// keyState is the state of a key in the ledger.
type keyState struct {
	live  bool
	next  uint64        // all versions have a lower seq
	since *client.Entry // the newest version, if a client wrote the key after the histories diverged
	// leafInOtherTail is the former leaf hash of the newest version, if that was appended from an earlier tail.
	leafInOtherTail string

	isMoney           bool // the newest version is a balance or a transfer's record
	hasSubject        bool
	isEncryptedInTail bool // a write of the current window would give it a subject
}

// maxGuardFailures is how many times clients may change a key during a run with the choice All.
// After that, the key's versions are appended unconditionally. Without this limit, a busy key would
// stop the run.
const maxGuardFailures = 2

// A planner decides whether to append, skip or report each unreplicated write of a lost region. The
// caller must pass the writes in order. A planner performs no I/O.
type planner struct {
	retried   map[uint64]bool   // the writes that their clients have repeated, by first seq
	declined  map[uint64]bool   // likewise, those whose repetition was rejected
	lastRetry map[string]uint64 // for each key, the last of those writes that has it
	// For each key, the highest firstPosition of a repeated write in any linked tail. The following
	// maps hold positions too.
	lastLinkedRetry map[string]uint64
	// For each key, the first write to that key that is not appended although the key is unchanged.
	// Later writes of the key must not overtake that write.
	held map[string]uint64
	// For each key, the first write to that key that was retried, declined or superseded.
	skipped map[string]uint64
	// For each key, the last write to that key whose retry could still be recognized.
	lastKeyed map[string]uint64
	changes   map[string]int // how often clients have changed each key between plan and append
	reads     *readSet
	// For each key, the leaf hash of its last row that an earlier run or an earlier tail has appended.
	lastReconciled map[string]string

	books    *accounts.Table // of the surviving ledger
	rejected map[uint64]bool // the writes that have broken the rules of those books, by first seq
}

func newPlanner(reads *readSet) *planner {
	return &planner{reads: reads, retried: map[uint64]bool{}, declined: map[uint64]bool{}, lastRetry: map[string]uint64{}, held: map[string]uint64{},
		lastKeyed: map[string]uint64{}, changes: map[string]int{}, lastLinkedRetry: map[string]uint64{}, skipped: map[string]uint64{},
		lastReconciled: map[string]string{}, rejected: map[uint64]bool{}}
}

// noteRetry records that the client repeated w after the histories diverged. isLinked indicates
// that w belongs to another tail.
func (p *planner) noteRetry(w *write, isLinked bool) {
	if isLinked {
		for _, r := range w.rows {
			p.lastLinkedRetry[r.Key()] = max(p.lastLinkedRetry[r.Key()], w.firstPosition)
		}
		return
	}
	p.retried[w.seq()] = true
	for _, r := range w.rows {
		p.lastRetry[r.Key()] = max(p.lastRetry[r.Key()], w.seq())
	}
}

// noteKeyed records that a client may yet repeat w.
func (p *planner) noteKeyed(w *write) {
	for _, r := range w.rows {
		p.lastKeyed[r.Key()] = max(p.lastKeyed[r.Key()], w.position)
	}
}

// noteReconciled records the rows of window that are already in the ledger.
func (p *planner) noteReconciled(window []*write) {
	for _, w := range window {
		for _, r := range w.rows {
			if r.State == Reconciled {
				p.lastReconciled[r.Key()] = r.LeafHash
			}
		}
	}
}

// noteChanges records the keys that changed between two lookups.
func (p *planner) noteChanges(before, after map[string]*keyState) {
	for name, key := range after {
		if old := before[name]; old != nil && old.next != key.next {
			p.changes[name]++
		}
	}
}

// canBeSuperseded reports whether the retry of a later write to key can still arrive, so that w
// must be appended only if the key is unchanged.
func (p *planner) canBeSuperseded(w *write, key string) bool {
	return p.lastKeyed[key] > w.firstPosition && p.changes[key] < maxGuardFailures
}

// classify returns the state of a write that has no companion. keys must have all of its keys.
func (p *planner) classify(w *write, keys map[string]*keyState) State {
	hasRow := func(is func(*Row, *keyState) bool) bool {
		return slices.ContainsFunc(w.rows, func(r *Row) bool { return is(r, keys[r.Key()]) })
	}
	follows := func(first map[string]uint64, r *Row) bool {
		at, ok := first[r.Key()]
		return ok && at < w.position
	}
	hasChanged := func(r *Row, key *keyState) bool { return key.since != nil || follows(p.held, r) }
	state, omitted := Uncertain, p.held
	switch {
	case p.retried[w.seq()]:
		state, omitted = Retried, p.skipped
	case p.declined[w.seq()]:
		state, omitted = Declined, p.skipped
	case hasRow(func(r *Row, key *keyState) bool {
		// The row's writer has not seen the version from another tail, unless both tails have that entry.
		isUnseen := key.leafInOtherTail != "" && key.leafInOtherTail != p.lastReconciled[r.Key()]
		return r.isMoney(key) && (isUnseen || hasChanged(r, key) || follows(p.skipped, r))
	}):
		state = BalanceConflict
	case hasRow(func(r *Row, _ *keyState) bool {
		return p.lastRetry[r.Key()] > w.seq() || p.lastLinkedRetry[r.Key()] > w.firstPosition
	}):
		state, omitted = Superseded, p.skipped
	case hasRow(func(r *Row, key *keyState) bool { return r.isPlainPut() && key.hasSubject && key.since != nil }):
		state = SubjectConflict
	case p.rejected[w.seq()]:
		state = RuleViolated
	case p.reads.isStale(w) || hasRow(hasChanged):
		state = Conflict
	case w.seq() >= p.reads.known:
		return Missing
	}
	for _, r := range w.rows {
		if keys[r.Key()].since == nil && !follows(omitted, r) {
			omitted[r.Key()] = w.position
		}
	}
	return state
}

// A step appends one write.
type step struct {
	*write
	keys       []*keyState      // one for each row
	companions []companion      // one for each row
	versions   []client.BatchOp // one for each row whose companion is not void
	checks     []client.BatchOp // of the reads of a transaction
	guards     []client.BatchOp // checks that keys are unchanged, for versions that have another condition
}

// planBatch returns the next batch, of at most limit writes. It performs no I/O.
func (p *planner) planBatch(choice Choice, window []*write, keys map[string]*keyState, limit int) (steps []step) {
	live := map[*keyState]bool{} // liveness after the steps so far
	bytes, rows := 0, 0
	for _, w := range window {
		if !choice.selects(w.rows[0]) {
			continue
		}
		// The ledger evaluates a delete and a condition against the state before the batch.
		adds := findAdds(p.books, w)
		isEarly := slices.ContainsFunc(w.rows, func(r *Row) bool {
			needsKey := r.Op == client.OpDelete || adds[r].If == client.IfExists()
			return needsKey && live[keys[r.Key()]] && !keys[r.Key()].live
		})
		bytes, rows = bytes+w.bytes, rows+len(w.rows)
		if len(steps) > 0 && (isEarly || len(steps) == limit || bytes > windowBytes || rows > windowEntries) {
			break
		}
		steps = append(steps, p.planStep(choice, w, adds, keys, live))
	}
	return steps
}

// planStep returns the step for w, whose balances adds appends, and updates live.
func (p *planner) planStep(choice Choice, w *write, adds map[*Row]client.BatchOp, keys map[string]*keyState, live map[*keyState]bool) step {
	// A batch cannot delete a key that only the batch itself makes live, so the step omits the
	// delete and also the puts that precede it.
	lastDelete := map[string]int{}
	for i, r := range w.rows {
		if r.Op == client.OpDelete && !keys[r.Key()].live {
			lastDelete[r.Key()] = i
		}
	}
	s := step{write: w}
	if choice == Unchanged {
		s.checks = p.reads.checksOf(w)
	}
	for i, r := range w.rows {
		key := keys[r.Key()]
		if _, known := live[key]; !known {
			live[key] = key.live
		}
		isVoid := (r.Op == client.OpDelete && !live[key]) || i < lastDelete[r.Key()]
		s.keys = append(s.keys, key)
		s.companions = append(s.companions, companion{Origin: r.Origin, Conflict: r.State == Conflict, Void: isVoid})
		if isVoid {
			continue
		}
		version := client.BatchOp{Op: r.Op, Key: r.Key(), Value: r.Value, ContentType: r.ContentType}
		// The lost region knew this subject, so the write has opted out of it.
		version.NoSubject = r.isPlainPut() && (key.hasSubject || key.isEncryptedInTail)
		if add, isAdd := adds[r]; isAdd {
			version = add
		}
		switch {
		case version.If == client.IfExists():
			// The book demands the condition that the record states, and an op has only one.
			s.guards = append(s.guards, client.BatchOp{Op: client.OpCheck, Key: r.Key(), If: client.IfUnchangedSince(key.next)})
		case choice == Unchanged || r.isMoney(key) || p.canBeSuperseded(w, r.Key()):
			version.If = client.IfUnchangedSince(key.next)
		}
		s.versions, live[key] = append(s.versions, version), r.Op == client.OpPut
	}
	return s
}

// claim returns the claim for the step's versions, which start at op index first, or nil.
func (s *step) claim(first int) *command.Claim {
	if s.request == nil || len(s.versions) == 0 {
		return nil
	}
	return &command.Claim{Key: s.request.Key, Request: s.request.Request, FirstSeq: uint64(first), Count: uint64(len(s.versions))}
}

// markDone records that the step is among the ledger's first size entries.
func (s *step) markDone(size uint64) {
	for i, r := range s.rows {
		if s.companions[i].Void {
			r.State = Void
		} else {
			r.State, s.keys[i].live, s.keys[i].next = Appended, r.Op == client.OpPut, size
		}
	}
}
