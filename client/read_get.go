package client

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// anyBytes is the content type that the server reports for a version that was stored without one.
const anyBytes = "application/octet-stream"

// A keyProver proves reads of one key: its newest version, a selected version, or its history.
type keyProver struct {
	c *Client
	// acceptsMissingKey makes a version whose key is missing a result instead of an error.
	acceptsMissingKey bool
}

// getProven implements Get for a client with verifier keys. A proof identifies the version, and the
// server supplies only its value. An erased version is not an error.
func (kp *keyProver) getProven(ctx context.Context, key string, o GetOptions) (*Value, error) {
	ctx, err := kp.c.startBoundedRead(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	// Inclusion is all there is to prove about an exact version. "Not found" always needs more.
	if o.Version.isExact() || kp.wantsInclusion(ctx, o.InclusionOnly) {
		if v, err := kp.getIncluded(ctx, key, o); !isNotFound(err) {
			return v, err
		}
	}
	s, err := kp.proveSelected(ctx, key, o.Version, o.Consistency, true)
	switch {
	case err != nil:
		return nil, err
	case !isLive(s.record):
		return nil, kp.c.absenceError(o.Version, s.record, s.proven)
	}
	v, err := kp.readSelected(ctx, s, o.Consistency)
	if read := localOf(ctx); err == nil && read != nil && o.Version == (Selector{}) {
		v.NewestAt = read.signed.At
	}
	return v, err
}

// readSelected returns a selected put. It reads the value unless the proof had it.
func (kp *keyProver) readSelected(ctx context.Context, s *selection, consistency Consistency) (_ *Value, err error) {
	read := new(Value)
	if !s.content.HasValue {
		if read, err = kp.fetchValue(ctx, s.record, consistency); err != nil {
			return nil, err
		}
		s.content = read.toContent()
	}
	return valueOf(s.record, s.content, s.proven).withKeyStateOf(read), nil
}

// wantsInclusion reports whether the caller has opted out of proving that a read is current. It
// reports false for a read whose staleness is bounded by a signed time.
func (kp *keyProver) wantsInclusion(ctx context.Context, forThisRead bool) bool {
	return (forThisRead || kp.c.opts.InclusionOnly) && localOf(ctx) == nil
}

// A selection is the version that a selector is proven to select.
type selection struct {
	record  *tlog.Record // may be a delete; nil if there is no such version
	proven  Proven
	content content // verified if it has a value
}

// proveSelected proves which version of a key sel selects. If withValue is set, the result may include
// the value.
func (kp *keyProver) proveSelected(ctx context.Context, key string, sel Selector, consistency Consistency, withValue bool) (s *selection, err error) {
	own := kp.c.own.versionOf(key)
	if err := kp.retryIfOutdated(func() error {
		if s, err = kp.selectFromState(ctx, key, sel, consistency, withValue); errors.Is(err, errNoStateProof) {
			s, err = kp.selectFromJSON(ctx, key, sel, consistency, withValue)
		}
		return err
	}); err != nil {
		return nil, proofRequestError("proving the key's versions", err)
	}
	if s.record != nil && !sel.canSelect(s.record) {
		s.record = nil
	}
	return s, own.checkNotLost(sel, s.record)
}

// selectFromState returns the newest version up to the point that sel names, or errNoStateProof.
func (kp *keyProver) selectFromState(ctx context.Context, key string, sel Selector, consistency Consistency, withValue bool) (*selection, error) {
	if sel.isByTime() {
		s, err := kp.c.answers.ask(ctx, stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: key}},
			Values: withValue, ByTime: true, Time: sel.time.UnixMicro()}, consistency)
		if err != nil {
			return nil, err
		}
		found, err := s.selectKey(key)
		return &found, err
	}
	r := stateproof.Request{Values: withValue, AsOf: sel.before()}
	if sel.isExact() {
		r.AsOf = sel.seq + 1
	}
	found, err := kp.c.states.selectKeys(ctx, []string{key}, r, consistency)
	if err != nil {
		return nil, err
	}
	return &found.selections[0], nil
}

// selectFromJSON is like selectFromState with the JSON proofs.
func (kp *keyProver) selectFromJSON(ctx context.Context, key string, sel Selector, consistency Consistency, withValue bool) (_ *selection, err error) {
	w := &versionWalk{c: kp.c, key: key, sel: sel, consistency: consistency, limit: 1}
	if sel.isExact() {
		w.sel = AsOfSeq(sel.seq)
	}
	var records []tlog.Record
	var l *Latest
	if sel != (Selector{}) {
		records, err = w.start(ctx)
	} else if l, err = kp.proveLatest(ctx, key, LatestOptions{Consistency: consistency}, withValue); err == nil {
		return &selection{l.Newest, Proven{Guarantee: Current, AsOf: l.AsOf, Checkpoint: l.Checkpoint}, l.content}, nil
	} else if isUnsealable(err) && localOf(ctx) == nil {
		records, err = w.startWithoutSealing(ctx, err)
	}
	s := &selection{proven: w.proven}
	if len(records) > 0 {
		s.record = &records[0]
	}
	return s, err
}

// retryIfOutdated calls read. If read fails because its checkpoint is too old, and the client has
// since learned of a recent one or of a new signing key, it calls read once more.
func (kp *keyProver) retryIfOutdated(read func() error) error {
	err := read()
	if stale, ok := errors.AsType[*StaleError](err); (ok && kp.c.isRecent(kp.c.history.newestIn(kp.c.Pin().Size)) && stale.Signed.IsZero()) ||
		errors.Is(err, errRetiredSigner) {
		return read()
	}
	return err
}

// fetchValue reads the value of a proven put, and verifies it or its erasure.
func (kp *keyProver) fetchValue(ctx context.Context, r *tlog.Record, consistency Consistency) (*Value, error) {
	if localOf(ctx) != nil {
		consistency = Consistency{} // The context selects it.
	}
	v, err := kp.readVersion(ctx, string(r.Key), GetOptions{Version: AtSeq(r.Seq), Consistency: consistency})
	switch {
	case isNotFound(err) && consistency.Stale: // This node lags behind the one that sent the proof.
		return kp.fetchValue(ctx, r, Consistency{})
	case isNotFound(err):
		return nil, invalidProof("value", "entry %d is proven to be a put of the key: %v", r.Seq, err)
	case err != nil:
		return nil, err
	case v.Seq != r.Seq:
		return nil, invalidProof("record", "server returned entry %d, but the proven version is entry %d", v.Seq, r.Seq)
	}
	return v, kp.checkVersion(ctx, v, r)
}

// readVersion is like getUnverified, but returns an erased version instead of an error.
func (kp *keyProver) readVersion(ctx context.Context, key string, o GetOptions) (*Value, error) {
	v, err := kp.c.getUnverified(ctx, key, o)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == CodeErased {
		return &Value{Seq: e.Seq, SubjectID: e.SubjectID, Erased: true}, nil
	} else if kp.acceptsMissingKey && IsCode(err, CodeSubjectKeyMissing, CodeSubjectKeyLost, CodeCorrupt) && e.HasSeq && e.SubjectID != "" {
		// CodeCorrupt comes with a subject id only if the key is corrupt.
		return &Value{Seq: e.Seq, SubjectID: e.SubjectID, KeyMissing: true, Lost: e.Code == CodeSubjectKeyLost}, nil
	}
	return v, err
}

// checkVersion compares the result of readVersion with the version's proven record.
func (kp *keyProver) checkVersion(ctx context.Context, v *Value, r *tlog.Record) error {
	if err := kp.c.checkContent(ctx, v.toContent(), r); err != nil || v.Erased || v.KeyMissing {
		return err
	}
	return v.matchRecord(r)
}

// getIncluded reads the version that the server selects, and proves that it is in the ledger. A
// "not found" error that it returns is not proven.
func (kp *keyProver) getIncluded(ctx context.Context, key string, o GetOptions) (v *Value, _ error) {
	own := kp.c.own.versionOf(key)
	err := kp.retryIfOutdated(func() error {
		read, err := kp.readVersion(ctx, key, o)
		if err != nil {
			return err
		}
		claim := Claim{Key: key, Seq: &read.Seq, Value: read.Data, HasValue: read.toContent().HasValue, Subject: read.Subject, Salt: read.Salt}
		e, err := kp.c.proveClaim(ctx, claim, o.Consistency)
		if err == nil {
			err = kp.checkVersion(ctx, read, &e.Record)
		}
		if err == nil && !o.Version.canSelect(&e.Record) {
			err = invalidProof("record", "entry %d of %s is not the requested version", read.Seq, evidence.FormatTime(e.Record.Time))
		}
		if err == nil && !o.Stale {
			err = own.checkNotLost(o.Version, &e.Record)
		}
		if err == nil && !o.Version.isExact() {
			err = kp.c.checkAge(ctx, e.Checkpoint)
		}
		if err == nil {
			v = valueOf(&e.Record, read.toContent(), Proven{Guarantee: Included, Checkpoint: e.Checkpoint}).withKeyStateOf(read)
		}
		return proofRequestError("proving the version that was read", err)
	})
	return v, err
}

// valueOf returns the version with a proven record and verified content.
func valueOf(r *tlog.Record, c content, proven Proven) *Value {
	if c.Value == nil && !c.Erased {
		c.Value = []byte{}
	}
	contentType, subjectID := verify.DescribeValue(r)
	return &Value{Data: c.Value, Seq: r.Seq, Time: time.UnixMicro(r.Time).UTC(), ContentType: cmp.Or(contentType, anyBytes),
		Principal: r.Principal, Proven: proven, Subject: c.Subject, SubjectID: subjectID, Salt: c.Salt, Erased: c.Erased}
}

// withKeyStateOf marks v as lacking its key, if read does.
func (v *Value) withKeyStateOf(read *Value) *Value {
	if read.KeyMissing {
		v.Data, v.KeyMissing, v.Lost = nil, true, read.Lost
	}
	return v
}

// matchRecord compares the metadata in a response with the version's proven record.
func (v *Value) matchRecord(r *tlog.Record) error {
	contentType, _ := verify.DescribeValue(r)
	switch want := inHeader(contentType); {
	case r.Time != v.Time.UnixMicro():
		return invalidProof("record", "record has time %d µs, but the response has %d", r.Time, v.Time.UnixMicro())
	case want != inHeader(v.ContentType) && (want != "" || v.ContentType != anyBytes):
		return invalidProof("record", "record has content type %q, but the response has %q", contentType, v.ContentType)
	}
	return nil
}

// inHeader returns what remains of s when it is sent as an HTTP field value (RFC 9110 §5.5).
func inHeader(s string) string { return strings.Trim(s, " \t") }
