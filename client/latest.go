package client

import (
	"context"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// LatestClaim is what a proof of a key's newest version is held against.
type LatestClaim struct {
	Key string
	// Verifiers are the keys of the ledger, as GET /checkpoint/key shows them. One of them must have signed. With none, signatures are not
	// checked, and the proof is worth what its checkpoint is.
	Verifiers []string
	// AsOf is how many entries the proof must be as of at least: one more than the seq of a write that it must know of.
	AsOf uint64
}

// Latest is what a proof of a key's newest version has shown: which it is among the ledger's first AsOf entries. It says nothing of
// entries behind these.
type Latest struct {
	AsOf       uint64
	Newest     *tlog.Record // a delete too; nil when the key has no version
	Checkpoint tlog.Checkpoint
	Recorded   time.Time // when the ledger recorded the newest of the segments that the proof stands on; zero when there are none
	Segments   int       // that the proof stands on

	note string // as which the checkpoint came
}

// Live says whether the key had a value.
func (l *Latest) Live() bool { return l.Newest != nil && l.Newest.Op == tlog.OpPut }

type wireLatest struct {
	Key        *string `json:"key"`
	KeyB64     *string `json:"key_b64"`
	AsOf       *uint64 `json:"as_of"`
	Found      *bool   `json:"found"`
	Seq        *uint64 `json:"seq"`
	Checkpoint *string `json:"checkpoint"`
	Segments   []struct {
		wireRecorded
		Leaves []wireLeaf `json:"leaves"`
	} `json:"segments"`
}

type wireLeaf struct {
	Ordinal *uint64    `json:"ordinal"`
	Record  *string    `json:"record"`
	Proof   []wireHash `json:"proof"`
}

func latestShape() shape {
	return shape{"key": nil, "key_b64": nil, "as_of": nil, "found": nil, "seq": nil, "checkpoint": nil, "segments": {
		"entry": entryShape(), "value": nil, "leaves": {"ordinal": nil, "record": nil, "proof": nil}}}
}

// CheckLatest checks an answer of /v1/proof/latest, with nothing but the answer and the ledger's keys. docs/guides/proofs.md says what it shows.
// Refused tells the errors of answers that do not hold.
func CheckLatest(answer []byte, claim LatestClaim) (*Latest, error) {
	var w wireLatest
	if err := decodeStrict(answer, latestShape(), &w); err != nil {
		return nil, refuse("document", "%w", err)
	}
	key, hasKey, err := joinBytes(w.Key, w.KeyB64)
	switch {
	case err != nil:
		return nil, refuse("document", "key: %w", err)
	case !hasKey || w.Found == nil || w.Segments == nil:
		return nil, refuse("document", "one of key, found and segments is missing")
	case key != claim.Key:
		return nil, refuse("document", "it is of the key %.100q, not %.100q", key, claim.Key)
	}
	s, err := openSegments(w.Checkpoint, w.AsOf, claim.Verifiers)
	if err != nil {
		return nil, err
	}
	if s.next < claim.AsOf {
		return nil, refuse("document", "it is as of %d entries, want %d or more", s.next, claim.AsOf)
	}
	l := &Latest{AsOf: s.next, Checkpoint: s.checkpoint, Segments: len(w.Segments), note: s.note}
	for i := range w.Segments {
		if l.Newest != nil {
			return nil, refuse("segment", "there are more behind the one that has the key")
		}
		d, err := s.take(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}
		if l.Newest, err = placeOf(key, w.Segments[i].Leaves, &d); err != nil {
			return nil, err
		}
	}
	l.Recorded = s.recorded
	switch {
	case l.Newest == nil && s.next != 0:
		return nil, refuse("segment", "the entries below %d are not looked at", s.next)
	case *w.Found != l.Live() || (w.Seq != nil) != (l.Newest != nil) || w.Seq != nil && *w.Seq != l.Newest.Seq:
		return nil, refuse("document", "it does not say what it proves")
	}
	return l, nil
}

// placeOf checks the place of a key among the leaves of a segment. It returns the newest version there, or nil when the segment has none.
func placeOf(key string, leaves []wireLeaf, d *tlog.Descriptor) (newest *tlog.Record, err error) {
	if len(leaves) != 1 && len(leaves) != 2 {
		return nil, refuse("leaf", "%d leaves show no place", len(leaves))
	}
	records := make([]tlog.Record, len(leaves))
	for i, w := range leaves {
		if w.Ordinal == nil || w.Record == nil || w.Proof == nil {
			return nil, refuse("document", "a member of a leaf is missing")
		}
		var leaf merkle.Hash
		if records[i], leaf, err = parseMember(*w.Record, d); err != nil {
			return nil, err
		}
		proof, err := parseHashes(w.Proof)
		if err == nil {
			err = merkle.VerifyInclusion(leaf, *w.Ordinal, d.Entries, proof, d.Root)
		}
		if err != nil {
			return nil, refuse("leaf", "segment %s: %w", d.ID(), err)
		}
	}
	left, right := &records[0], &records[len(records)-1]
	first, last := *leaves[0].Ordinal, *leaves[len(leaves)-1].Ordinal
	switch {
	case len(leaves) == 2 && last-first != 1:
		return nil, refuse("leaf", "the leaves %d and %d are no neighbours", first, last)
	case len(leaves) == 2 && !isBefore(left, key):
		return nil, refuse("leaf", "leaf %d does not stand before the key", first)
	case isBefore(right, key):
		if last != d.Entries-1 || len(leaves) == 2 {
			return nil, refuse("leaf", "more may stand behind leaf %d", last)
		}
		return nil, nil
	case len(leaves) == 1 && first != 0:
		return nil, refuse("leaf", "more may stand before leaf %d", first)
	case string(right.Key) != key:
		return nil, nil
	}
	return right, nil
}

// isBefore says whether a record stands before all versions of a key. A segment's own records stand before all keys.
func isBefore(r *tlog.Record, key string) bool { return r.Op == tlog.OpSegment || string(r.Key) < key }

// LatestOptions say what VerifyLatest is to show.
type LatestOptions struct {
	AsOf uint64 // as in LatestClaim
	// SealedOnly takes the proof as of the segments that the server chooses, which may be none: the caller must judge the result's AsOf.
	// It is for an archive, which cannot seal.
	SealedOnly bool
	Consistency
}

// VerifyLatest fetches the proof of a key's newest version, or that it has none, checks it, and accepts its checkpoint as Verify does.
// The result is as of all entries of the pin, and of the checkpoint that the server first answers with; for that the server may have to
// seal. Options.MaxAge is held against the entries that the result is as of.
func (c *Client) VerifyLatest(ctx context.Context, key string, o LatestOptions) (*Latest, error) {
	ctx, err := c.within(ctx, o.Consistency)
	if err != nil {
		return nil, err
	}
	var l *Latest
	x, err := c.extend(ctx, func(atLeast uint64) (string, uint64, error) {
		var q query
		o.addTo(&q)
		q.addAsOf(ctx, atLeast)
		a, err := c.do(ctx, &call{method: http.MethodGet, target: keyPath("/v1/proof/latest/", key) + q.String(), limit: maxAnswerBytes})
		if err != nil {
			return "", 0, err
		}
		if l, err = CheckLatest(a.body, LatestClaim{Key: key, AsOf: atLeast}); err != nil {
			return "", 0, err
		}
		return l.note, l.AsOf, nil
	}, span{key, key + "\x00"}, o.AsOf, o.SealedOnly)
	if err != nil {
		return nil, err
	}
	l.AsOf, l.Checkpoint = x.asOf, x.checkpoint
	if newer := x.versions(key, key+"\x00"); len(newer) > 0 {
		l.Newest = &newer[len(newer)-1]
	}
	return l, nil
}
