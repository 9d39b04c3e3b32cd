package client

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A keyProver proves reads of single keys: the newest version, a selected version, or the history.
// chooseProof decides which of its provers a read uses.
type keyProver struct {
	chooser     *proofChooser
	checkpoints *checkpointAcceptor
	own         *ownWrites
	age         *ageChecker
	values      *valueChecker

	inclusion *inclusionProver
	binary    *binaryProver
	segments  *segmentProver
	times     *timeProver
}

// A keyRead is a verified read of one version of a key.
type keyRead struct {
	key     string
	version Selector
	valueOptions
	wantsValue    bool // the proof should include the value
	inclusionOnly bool // GetOptions.InclusionOnly
}

func newKeyRead(key string, o GetOptions) keyRead {
	return keyRead{
		key:           key,
		version:       o.Version,
		valueOptions:  valueOptions{Consistency: o.Consistency},
		wantsValue:    true,
		inclusionOnly: o.InclusionOnly,
	}
}

// get implements Get for a client with verifier keys. An erased version is not an error.
func (kp *keyProver) get(ctx context.Context, via sender, r keyRead) (*Value, error) {
	// With MaxStaleness, this proves a signed time, which then affects the choice of the proof.
	via, err := kp.checkpoints.startBoundedRead(ctx, via, r.Consistency)
	if err != nil {
		return nil, err
	}
	var v *Value
	plan := kp.chooser.plan(via, readKey, r.version.point()).allowingInclusion(r.inclusionOnly)
	err = plan.run(ctx, func(choice proofChoice) (err error) {
		if choice.proof == inclusionProof {
			v, err = kp.getIncluded(ctx, via, choice, r)
		} else {
			v, err = kp.getCurrent(ctx, via, plan, choice, r)
		}
		return err
	})
	return v, err
}

// getIncluded reads the version that the server selects, and proves that it is in the ledger.
func (kp *keyProver) getIncluded(ctx context.Context, via sender, choice proofChoice, r keyRead) (v *Value, _ error) {
	own := kp.own.versionOf(r.key)
	err := kp.age.retryIfOutdated(func() error {
		read, err := via.readVersion(ctx, r.key, r.version, r.valueOptions)
		if isNotFound(err) {
			return declined(err) // An absence needs one of the other proofs.
		}
		if err != nil {
			return err
		}
		e, err := kp.proveIncluded(ctx, via, r, read, own)
		if err != nil {
			return proofRequestError("proving the version that was read", err)
		}
		v = valueOf(&e.Record, read.toContent(), choice.proven(0, e.Checkpoint)).withKeyStateOf(read)
		return nil
	})
	return v, err
}

// proveIncluded proves that read is in the ledger, and that it can be the result of r. own is the
// client's last write of the key before the read.
func (kp *keyProver) proveIncluded(
	ctx context.Context, via sender, r keyRead, read *Value, own ownVersion,
) (*Evidence, error) {
	claim := Claim{
		Key:      r.key,
		Seq:      &read.Seq,
		Value:    read.Data,
		HasValue: read.toContent().HasValue,
		Subject:  read.Subject,
		Salt:     read.Salt,
	}
	e, err := kp.inclusion.proveClaim(ctx, via, claim, r.Consistency)
	if err != nil {
		return nil, err
	}
	if err := kp.values.checkVersion(ctx, via, read, &e.Record); err != nil {
		return nil, err
	}
	if !r.version.canSelect(&e.Record) {
		return nil, invalidProof("record", "entry %d of %s is not the requested version", read.Seq, evidence.FormatTime(e.Record.Time))
	}
	if !r.Stale { // A stale read can reach a node that lacks the client's write.
		if err := own.checkNotLost(r.version, &e.Record); err != nil {
			return nil, err
		}
	}
	if r.version.isExact() {
		return e, nil // It never changes, so it has no age.
	}
	return e, kp.age.checkAge(ctx, via, e.Checkpoint)
}

// getCurrent proves which version r selects. The server supplies only its value.
func (kp *keyProver) getCurrent(
	ctx context.Context, via sender, plan *proofPlan, choice proofChoice, r keyRead,
) (*Value, error) {
	s, err := kp.selectWith(ctx, via, plan, choice, r)
	if err != nil {
		return nil, err
	}
	if !isLive(s.record) {
		return nil, via.d.absenceError(r.version, s.record, s.proven)
	}
	selected := []selection{*s}
	if err := kp.values.markErased(ctx, via, selected); err != nil {
		return nil, err
	}
	v, err := kp.values.readSelected(ctx, via, &selected[0], r.valueOptions)
	if err != nil {
		return nil, err
	}
	if via.isLocal() && r.version == (Selector{}) {
		v.NewestAt = via.local.signed.At
	}
	return v, nil
}

// A selection is the version that a selector is proven to select.
type selection struct {
	record   *tlog.Record // may be a delete; nil if there is no such version
	proven   Proven
	content  content // verified if it has a value, or if isErased is set
	isErased bool    // proven, unlike a claim in content
}

// proveSelected proves which version of a key sel selects, or that there is none. It never settles for
// inclusion, and asks for no value.
func (kp *keyProver) proveSelected(
	ctx context.Context, via sender, key string, sel Selector, consistency Consistency,
) (s *selection, _ error) {
	r := keyRead{key: key, version: sel, valueOptions: valueOptions{Consistency: consistency}}
	at := sel.point()
	if at == atVersion {
		at = atSeq // The version exists if it is the newest one as of its own seq.
	}
	plan := kp.chooser.plan(via, readKey, at)
	err := plan.run(ctx, func(choice proofChoice) (err error) {
		s, err = kp.selectWith(ctx, via, plan, choice, r)
		return err
	})
	return s, err
}

// selectWith proves which version r selects, with any proof but that of inclusion.
func (kp *keyProver) selectWith(
	ctx context.Context, via sender, plan *proofPlan, choice proofChoice, r keyRead,
) (*selection, error) {
	own := kp.own.versionOf(r.key)
	var s *selection
	err := kp.age.retryIfOutdated(func() (err error) {
		switch {
		case choice.proof == signedAnswer && r.version.isByTime():
			s, err = kp.selectByTime(ctx, via, choice, r)
		case choice.isBinary():
			s, err = kp.selectFromBinary(ctx, via, choice, r)
		case choice.proof == segmentProof && r.version == Selector{}:
			s, err = kp.selectLatest(ctx, via, choice, r)
		default:
			// Segment proofs of an earlier version, and the search in bundles, are those of a history.
			s, err = kp.selectFromHistory(ctx, via, plan, choice, r)
		}
		return err
	})
	if err != nil {
		return nil, proofRequestError("proving the key's versions", err)
	}
	if s.record != nil && !r.version.canSelect(s.record) {
		s.record = nil // The key has only an earlier version than the exact one that was requested.
	}
	return s, own.checkNotLost(r.version, s.record)
}

// selectByTime returns the newest version at a time, from a signed answer.
func (kp *keyProver) selectByTime(ctx context.Context, via sender, choice proofChoice, r keyRead) (*selection, error) {
	q := stateproof.Question{
		Kind:   stateproof.AskKeys,
		Keys:   []stateproof.KeyAt{{Key: r.key}},
		Values: r.wantsValue,
		ByTime: true,
		Time:   r.version.time.UnixMicro(),
	}
	s, err := kp.binary.answers.reader(via, choice).ask(ctx, q, r.Consistency)
	if err != nil {
		return nil, err
	}
	found, err := s.selectKey(r.key)
	return &found, err
}

// selectFromBinary returns the newest version up to the seq that r names, if any, from a signed answer
// or a state proof.
func (kp *keyProver) selectFromBinary(
	ctx context.Context, via sender, choice proofChoice, r keyRead,
) (*selection, error) {
	request := stateproof.Request{Values: r.wantsValue, AsOf: r.upTo().before()}
	found, err := kp.binary.selectKeys(ctx, via, choice, []string{r.key}, request, r.Consistency)
	if err != nil {
		return nil, err
	}
	return &found.selections[0], nil
}

// upTo returns the selector of the newest version that r can select.
func (r *keyRead) upTo() Selector {
	if r.version.isExact() {
		return AsOfSeq(r.version.seq)
	}
	return r.version
}

// selectLatest returns the newest version, from a segment proof.
func (kp *keyProver) selectLatest(ctx context.Context, via sender, choice proofChoice, r keyRead) (*selection, error) {
	l, err := kp.segments.proveLatest(ctx, via, r.key, LatestOptions{Consistency: r.Consistency}, r.wantsValue)
	if isUnsealable(err) {
		return nil, declined(err)
	}
	if err != nil {
		return nil, err
	}
	return &selection{record: l.Newest, proven: choice.proven(l.AsOf, l.Checkpoint), content: l.content}, nil
}

// selectFromHistory returns the first version of the key's history, up to the point that r names.
func (kp *keyProver) selectFromHistory(
	ctx context.Context, via sender, plan *proofPlan, choice proofChoice, r keyRead,
) (*selection, error) {
	w := kp.newVersionWalk(via, plan, r.key, 1)
	w.sel = r.upTo()
	w.consistency = r.Consistency
	records, err := w.start(ctx, choice)
	if err != nil {
		return nil, err
	}
	s := &selection{proven: w.proven}
	if len(records) > 0 {
		s.record = &records[0]
	}
	return s, nil
}
