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
// page ends with the first segment that may hold more versions than the response shows.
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
		if run.isCompact() {
			return nil, invalidProof("document", "a history proof cannot be compact")
		}
		records, _, err := run.verify(&d)
		if err != nil {
			return nil, err
		}
		// Versions are sorted newest first, so if one is too new, those before it are too.
		first, last := &records[0], &records[len(records)-1]
		if *run.First > 0 && !isBefore(first, key) && (!isVersion(first) || canSelect(first)) {
			return nil, invalidProof("leaf", "the key may have versions before leaf %d of segment %s", *run.First, d.ID())
		}
		for _, r := range records {
			if isVersion(&r) && canSelect(&r) {
				p.Records = append(p.Records, r)
			}
		}
		switch end := *run.First + uint64(len(records)); {
		case end == d.Entries, !isBefore(last, key) && !isVersion(last):
			p.From = d.FirstSeq
		case isVersion(last):
			p.From = last.Seq
			return p, nil
		default:
			return nil, invalidProof("leaf", "the key may have versions after leaf %d of segment %s", end-1, d.ID())
		}
	}
	return p, nil
}
