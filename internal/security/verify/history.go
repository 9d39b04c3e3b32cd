package verify

import "github.com/scribe-ledger/scribe/tlog"

// A VersionPage is a proven part of a key's history: every version that a selector admits, among
// the entries from seq From up to AsOf.
type VersionPage struct {
	Records    []tlog.Record // newest first
	From, AsOf uint64
	Note       string // the signed checkpoint; the caller must accept it
}

// CheckVersions verifies a response from /v1/proof/history, or a range proof of the key alone. The
// page ends with the first segment that may hold more versions than the response shows. The
// numbered rules are those of "History" in docs/reference/format/verifier.md.
func CheckVersions(answer []byte, key string, canSelect func(*tlog.Record) bool) (*VersionPage, error) {
	var w wireComplete
	if err := decodeStrict(answer, &w); err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	if w.Segments == nil {
		return nil, invalidProof("document", "a required field is missing: segments")
	}
	s, err := openSegments(w.Checkpoint, w.AsOf, nil)
	if err != nil {
		return nil, err
	}

	p := &VersionPage{From: s.next, AsOf: s.next, Note: s.note}
	isVersion := func(r *tlog.Record) bool { return IsVersionIn(r, key, key+"\x00") }
	for i := range w.Segments {
		run := &w.Segments[i].wireRun
		d, err := s.verifyNext(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}

		// Rule 1: the records are consecutive leaves. A gap of the compact form could hide a
		// version.
		if run.isCompact() {
			return nil, invalidProof("document", "a history proof cannot be compact")
		}
		records, _, err := run.verify(&d)
		if err != nil {
			return nil, err
		}

		// Rule 2: no selected version may precede the run, or a server could hide the newest ones.
		// Versions are sorted newest first, so if one is too new, those before it are too.
		first, last := &records[0], &records[len(records)-1]
		mayFollowSelected := !isBefore(first, key) && (!isVersion(first) || canSelect(first))
		if *run.First > 0 && mayFollowSelected {
			return nil, invalidProof("leaf", "the key may have versions before leaf %d of segment %s", *run.First, d.ID())
		}

		for _, r := range records {
			if isVersion(&r) && canSelect(&r) {
				p.Records = append(p.Records, r)
			}
		}

		// Rule 3: the end of the run determines how far back the page is complete.
		end := *run.First + uint64(len(records))
		isPastKey := !isBefore(last, key) && !isVersion(last)
		switch {
		case end == d.Entries, isPastKey:
			// No version can follow the run, so the page covers the whole segment.
			p.From = d.FirstSeq
		case isVersion(last):
			// Older versions may follow in this segment. Using further segments would leave a gap.
			p.From = last.Seq
			return p, nil
		default:
			// The run ends before the key, so all of the segment's versions could be hidden after
			// it.
			return nil, invalidProof("leaf", "the key may have versions after leaf %d of segment %s", end-1, d.ID())
		}
	}
	return p, nil
}
