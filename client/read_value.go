package client

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// anyBytes is the content type that the server reports for a version that was stored without one.
const anyBytes = "application/octet-stream"

// A valueChecker compares the values that a server returns with their proven records. If the server calls
// a value erased, it proves that too.
type valueChecker struct {
	checkpoints *checkpointAcceptor
	thresholds  *threshold.Set

	erasures provenErasures
}

// valueOptions say how to read the value of a version.
type valueOptions struct {
	Consistency
	// acceptsMissingKey makes a version whose encryption key is missing a result instead of an error.
	acceptsMissingKey bool
}

// largeValueBytes is the size from which a proof omits a value that is readable.
const largeValueBytes = 32 << 10

// hasContent reports whether the selected value, or its erasure, is proven.
func (s *selection) hasContent() bool { return s.content.HasValue || s.isErased }

// markErased marks the selected puts whose values are absent and proven to be erased.
func (vc *valueChecker) markErased(ctx context.Context, via sender, selections []selection) error {
	var absent []*selection
	var records []tlog.Record
	for i := range selections {
		s := &selections[i]
		if isLive(s.record) && !s.hasContent() {
			absent = append(absent, s)
			records = append(records, *s.record)
		}
	}
	if len(records) == 0 || (len(records) == 1 && records[0].ValueSize >= largeValueBytes) {
		return nil // Nothing suggests an erasure.
	}
	erasures := vc.newErasureFinder(via)
	for i, s := range absent {
		c, err := erasures.findErased(ctx, s.record, erasures.keysOf(records[i:], nil))
		if err != nil {
			return err
		}
		s.content, s.isErased = c, c.Erased
	}
	return nil
}

// readSelected returns a selected put. It reads the value unless that or its erasure is proven.
func (vc *valueChecker) readSelected(ctx context.Context, via sender, s *selection, o valueOptions) (*Value, error) {
	if s.hasContent() {
		return valueOf(s.record, s.content, s.proven), nil
	}
	read, err := vc.fetchValue(ctx, via, s.record, o)
	if err != nil {
		return nil, err
	}
	return valueOf(s.record, read.toContent(), s.proven).withKeyStateOf(read), nil
}

// fetchValue reads the value of a proven put, and verifies it or its erasure.
func (vc *valueChecker) fetchValue(ctx context.Context, via sender, r *tlog.Record, o valueOptions) (*Value, error) {
	if via.isLocal() {
		o.Consistency = Consistency{} // The sender selects it.
	}
	v, err := via.readVersion(ctx, string(r.Key), AtSeq(r.Seq), o)
	switch {
	case isNotFound(err) && o.Stale: // This node lags behind the one that sent the proof.
		o.Consistency = Consistency{}
		return vc.fetchValue(ctx, via, r, o)
	case isNotFound(err):
		return nil, invalidProof("value", "entry %d is proven to be a put of the key: %v", r.Seq, err)
	case err != nil:
		return nil, err
	case v.Seq != r.Seq:
		return nil, invalidProof("record", "server returned entry %d, but the proven version is entry %d", v.Seq, r.Seq)
	}
	return v, vc.checkVersion(ctx, via, v, r)
}

// readVersion is like getUnverified, but returns an erased version instead of an error.
func (via sender) readVersion(ctx context.Context, key string, sel Selector, o valueOptions) (*Value, error) {
	v, err := via.getUnverified(ctx, key, GetOptions{Version: sel, Consistency: o.Consistency})
	e, isRejected := errors.AsType[*Error](err)
	if !isRejected {
		return v, err
	}
	if e.Code == CodeErased {
		return &Value{Seq: e.Seq, SubjectID: e.SubjectID, Erased: true, Expired: e.Expired}, nil
	}
	// CodeCorrupt comes with a subject id only if the encryption key is corrupt.
	isKeyMissing := IsCode(err, CodeSubjectKeyMissing, CodeSubjectKeyLost, CodeCorrupt) && e.HasSeq && e.SubjectID != ""
	if isKeyMissing && o.acceptsMissingKey {
		return &Value{Seq: e.Seq, SubjectID: e.SubjectID, KeyMissing: true, Lost: e.Code == CodeSubjectKeyLost}, nil
	}
	return v, err
}

// checkVersion compares the result of readVersion with the version's proven record. It replaces
// v.Expired with what is proven.
func (vc *valueChecker) checkVersion(ctx context.Context, via sender, v *Value, r *tlog.Record) error {
	isExpired, err := vc.checkContent(ctx, via, v.toContent(), r)
	if err != nil {
		return err
	}
	v.Expired = isExpired
	if v.Erased || v.KeyMissing {
		return nil // The response was an error, which has no metadata.
	}
	return v.matchRecord(r)
}

// valueOf returns the version with a proven record and verified content.
func valueOf(r *tlog.Record, c content, proven Proven) *Value {
	if c.Value == nil && !c.Erased {
		c.Value = []byte{}
	}
	contentType, subjectID := verify.DescribeValue(r)
	return &Value{
		Data:        c.Value,
		Seq:         r.Seq,
		Time:        time.UnixMicro(r.Time).UTC(),
		ContentType: cmp.Or(contentType, anyBytes),
		Principal:   r.Principal,
		Proven:      proven,
		Subject:     c.Subject,
		SubjectID:   subjectID,
		Salt:        c.Salt,
		Erased:      c.Erased,
		Expired:     c.Expired,
	}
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
