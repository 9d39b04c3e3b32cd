package verify

import (
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A LatestClaim is the statement that a newest-version proof must prove.
type LatestClaim struct {
	Key string
	// Verifiers are the ledger's verifier keys, as returned by GET /checkpoint/key. One of them
	// must have signed the checkpoint. If Verifiers is empty, signatures are not checked, and the
	// proof is only as trustworthy as its checkpoint.
	Verifiers []string
	// AsOf is the minimum number of entries that the proof must cover. To cover a known write, use
	// its seq plus one.
	AsOf uint64
}

// Latest is the result of verifying a newest-version proof. It identifies the key's newest version
// among the ledger's first AsOf entries, and proves nothing about later entries.
type Latest struct {
	AsOf       uint64
	Newest     *tlog.Record // may be a delete; nil if the key has no version
	Checkpoint tlog.Checkpoint
	Recorded   time.Time // when the proof's newest segment was recorded; zero if it has none
	Segments   int       // number of segments in the proof

	Note        string        // the signed note of Checkpoint
	Content     Content       // of Newest; verified against its record if it has a value
	Last        *tlog.Record  // the last entry of Checkpoint, if the proof has a tail
	Consistency []merkle.Hash // not verified; nil if the response has none
}

// Live reports whether the key had a value.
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
	Tail        *wireTail `json:"tail"`
	Data        *string   `json:"data"`
	Consistency wirePath  `json:"consistency"`
	WireSubject
}

type wireLeaf struct {
	Ordinal *uint64  `json:"ordinal"`
	Record  *string  `json:"record"`
	Proof   wirePath `json:"proof"`
}

// CheckLatest verifies a response from /v1/proof/latest. It rejects a consistency proof unless
// takesConsistency is set.
func CheckLatest(answer []byte, claim LatestClaim, takesConsistency bool) (*Latest, error) {
	var w wireLatest
	if err := decodeStrict(answer, &w); err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	if w.Consistency != nil && !takesConsistency {
		return nil, invalidProof("document", "unexpected field consistency")
	}
	l, err := w.check(claim)
	if err != nil || w.Consistency == nil {
		return l, err
	}
	if l.Consistency, err = ParseHashes(w.Consistency); err != nil {
		return nil, invalidProof("history", "%w", err)
	}
	return l, nil
}

// check verifies every field except Consistency. The numbered rules are those of "Newest version
// and absence" in docs/reference/format/verifier.md.
func (w *wireLatest) check(claim LatestClaim) (*Latest, error) {
	key, hasKey, err := JoinBytes(w.Key, w.KeyB64)
	switch {
	case err != nil:
		return nil, invalidProof("document", "key: %w", err)
	case !hasKey || w.Found == nil || w.Segments == nil:
		return nil, invalidProof("document", "a required field is missing: key, found or segments")
	case key != claim.Key:
		// Rule 1. The checks below locate the response's key, so a valid proof of another key would
		// pass them.
		return nil, invalidProof("document", "proof is for key %.100q, want %.100q", key, claim.Key)
	}

	s, err := openSegments(w.Checkpoint, w.AsOf, claim.Verifiers)
	if err != nil {
		return nil, err
	}
	l := &Latest{AsOf: s.next, Checkpoint: s.checkpoint, Segments: len(w.Segments), Note: s.note}
	if w.Tail != nil {
		if err := l.addTail(key, w.Tail); err != nil {
			return nil, err
		}
	}

	// An old proof stays valid, so a server could replay one from before a write that the caller
	// knows of. The checkpoint's size does not count: only the segments and the tail are searched.
	if l.AsOf < claim.AsOf {
		return nil, ShortProofError(l.AsOf, claim.AsOf)
	}

	// The chain runs from the newest segment to the oldest without gaps, so the first version found
	// is the newest.
	for i := range w.Segments {
		if l.Newest != nil {
			// Rule 4: an older segment would replace the result with a superseded version, or with
			// none.
			return nil, invalidProof("segment", "proof continues past the segment that contains the key")
		}
		d, err := s.verifyNext(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}
		if l.Newest, err = locateKey(key, w.Segments[i].Leaves, &d); err != nil {
			return nil, err
		}
	}
	l.Recorded = s.recorded

	hasWrongSeq := (w.Seq != nil) != (l.Newest != nil) || (w.Seq != nil && *w.Seq != l.Newest.Seq)
	switch {
	case l.Newest == nil && s.next != 0:
		// Rule 5: a server could otherwise deny a key by omitting the older segment that holds it.
		return nil, invalidProof("segment", "no segment covers the entries below %d", s.next)
	case *w.Found != l.Live() || hasWrongSeq:
		// Rule 6: no hash covers these fields, and a person who reads the response relies on them.
		return nil, invalidProof("document", "the found or seq field contradicts the proof")
	case w.Data != nil || w.WireSubject != WireSubject{}:
		// The value and its subject are optional, and the proofs above cover only the record.
		if err := l.addContent(w.Data, &w.WireSubject); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// locateKey verifies the position of a key among the leaves of a segment. It returns the key's
// newest version in the segment, or nil if there is none.
//
// A segment is sorted by key, and the versions of one key are sorted newest first. If the segment
// has the key, its newest version is therefore the first leaf that is not before the key. The
// leaves must show where that boundary is, in one of the three forms of rule 3 of "Newest version
// and absence" in docs/reference/format/verifier.md.
func locateKey(key string, leaves []wireLeaf, d *tlog.Descriptor) (newest *tlog.Record, err error) {
	if len(leaves) != 1 && len(leaves) != 2 {
		return nil, invalidProof("leaf", "found %d leaves, want 1 or 2", len(leaves))
	}

	// Rule 2: each record is the leaf at its ordinal, in the tree that the ledger has recorded.
	records := make([]tlog.Record, len(leaves))
	for i, w := range leaves {
		if w.Ordinal == nil || w.Record == nil || w.Proof == nil {
			return nil, invalidProof("document", "a leaf field is missing")
		}
		var leaf merkle.Hash
		if records[i], leaf, err = parseSegmentLeaf(*w.Record, d); err != nil {
			return nil, err
		}
		proof, err := ParseHashes(w.Proof)
		if err != nil {
			return nil, invalidProof("leaf", "segment %s: %w", d.ID(), err)
		}
		if err := merkle.VerifyInclusion(leaf, *w.Ordinal, d.Entries, proof, d.Root); err != nil {
			return nil, invalidProof("leaf", "segment %s: %w", d.ID(), err)
		}
	}

	// With one leaf, left and right are the same record.
	left, right := &records[0], &records[len(records)-1]
	first, last := *leaves[0].Ordinal, *leaves[len(leaves)-1].Ordinal
	switch {
	case len(leaves) == 2 && last-first != 1:
		// The key's newest version could be hidden between the two leaves.
		return nil, invalidProof("leaf", "leaves %d and %d are not adjacent", first, last)
	case len(leaves) == 2 && !isBefore(left, key):
		// The pair is past the boundary. Its right leaf could be a superseded version, or a later
		// key that suggests absence although versions precede it.
		return nil, invalidProof("leaf", "leaf %d does not precede the key", first)
	case isBefore(right, key):
		// Every leaf shown is before the key. That proves absence only if no leaf follows. The
		// format shows that case with the last leaf alone, so a pair is rejected even at the end.
		if last != d.Entries-1 || len(leaves) == 2 {
			return nil, invalidProof("leaf", "the key may be after leaf %d", last)
		}
		return nil, nil
	case len(leaves) == 1 && first != 0:
		// Without a left neighbor, only the segment's first leaf is known to follow no version of
		// the key.
		return nil, invalidProof("leaf", "the key may be before leaf %d", first)
	case string(right.Key) != key:
		// The first leaf that is not before the key has a greater key, so the segment has no
		// version.
		return nil, nil
	}
	return right, nil
}
