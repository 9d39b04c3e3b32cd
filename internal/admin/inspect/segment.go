package inspect

import (
	"errors"
	"fmt"
	"math"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/sstable"
)

// SegmentJSON describes a segment, according to its own file or to the manifest.
type SegmentJSON struct {
	Kind           string  `json:"kind,omitempty"` // segment; empty within a manifest
	File           string  `json:"file,omitempty"`
	ID             string  `json:"id"`
	FirstSeq       uint64  `json:"first_seq"`
	LastSeq        uint64  `json:"last_seq"`
	Entries        uint64  `json:"entries"`
	SegmentEntries *uint64 `json:"segment_entries,omitempty"` // op 3
	Keys           *uint64 `json:"keys,omitempty"`
	Bytes          uint64  `json:"bytes"`
	Root           string  `json:"merkle_root"`
	MinKey         *string `json:"min_key,omitempty"`
	MinKeyB64      *string `json:"min_key_b64,omitempty"`
	MaxKey         *string `json:"max_key,omitempty"`
	MaxKeyB64      *string `json:"max_key_b64,omitempty"`
	FirstTime      string  `json:"first_time"`
	LastTime       string  `json:"last_time"`
	Tier           string  `json:"tier,omitempty"`
	Object         string  `json:"object,omitempty"`
	ObjectBytes    uint64  `json:"object_bytes,omitempty"`
	ObjectSHA256   string  `json:"object_sha256,omitempty"`

	IdempotencyKeys       uint64 `json:"idempotency_keys,omitempty"`
	IdempotencyKeysExpire string `json:"idempotency_keys_expire,omitempty"` // the latest expiry
}

// setKeys sets the segment's key range. smallest is nil if it holds only the ledger's own records.
func (s *SegmentJSON) setKeys(smallest, largest []byte) {
	if smallest == nil {
		return
	}
	lo, hi := humanize.KeyJSON(string(smallest)), humanize.KeyJSON(string(largest))
	s.MinKey, s.MinKeyB64, s.MaxKey, s.MaxKeyB64 = lo.Key, lo.KeyB64, hi.Key, hi.KeyB64
}

// entryJSON is one entry of a segment.
type entryJSON struct {
	Kind    string  `json:"kind"` // entry
	Ordinal *uint64 `json:"ordinal,omitempty"`
	Seq     uint64  `json:"seq"`
	Time    string  `json:"time"`
	Op      string  `json:"op"`
	humanize.JSONKey
	Size        uint64 `json:"size"`
	ContentType string `json:"content_type,omitempty"`
	Principal   string `json:"principal,omitempty"`
	LeafHash    string `json:"leaf_hash,omitempty"`
}

func timeOf(micros int64) string { return time.UnixMicro(micros).UTC().Format(humanize.TimeLayout) }

func (in *inspection) showSegment(name string) error {
	t, file, err := openSegment(in.FS, name)
	if err != nil {
		return in.reportOpenError(name, err)
	}
	defer file.Close()
	doc, info := segmentDoc(name, t), t.Info()
	if in.JSON {
		err = in.printJSON(doc)
	} else {
		in.printSegment(doc, info)
		switch id := path.Base(name); {
		case isMetaTail(name):
			in.printRow("here", "its index and hashes; the entries are in the object store")
		case id != info.ID+".seg":
			in.printRow("name", "%s, which does not match this segment", humanize.Key(id))
		}
	}
	if err != nil || isMetaTail(name) {
		return err
	}
	return in.listSegment(t)
}

// reportOpenError reports a segment that cannot be opened.
func (in *inspection) reportOpenError(name string, err error) error {
	if !in.JSON {
		in.printRow("segment", "%s", humanize.Key(name))
	}
	return in.reportIfCorrupt(err)
}

// segmentDoc describes a segment according to its own properties.
func segmentDoc(name string, t *sstable.Table) *SegmentJSON {
	info, records, keys := t.Info(), t.SegmentEntries(), t.Keys()
	doc := &SegmentJSON{Kind: "segment", File: name, ID: info.ID, FirstSeq: info.FirstSeq, LastSeq: info.LastSeq,
		Entries: info.Entries, SegmentEntries: &records, Keys: &keys, Bytes: info.Bytes, Root: info.Root.String(),
		FirstTime: timeOf(info.FirstTime), LastTime: timeOf(info.LastTime)}
	doc.setKeys(info.MinKey, info.MaxKey)
	if n, expires := t.RetainedKeys(); n > 0 {
		doc.IdempotencyKeys, doc.IdempotencyKeysExpire = n, timeOf(expires)
	}
	return doc
}

// listSegment lists the requested blocks and entries of a segment.
func (in *inspection) listSegment(t *sstable.Table) error {
	if in.Blocks {
		if err := in.listBlocks(t); err != nil {
			return err
		}
	}
	if !in.Entries {
		return nil
	}
	if !in.JSON {
		in.out.Printf("\n%10s  %10s  %-27s  %-7s  %12s  %s\n", "ORDINAL", "SEQ", "TIME", "OP", "BYTES", "KEY")
	}
	if in.ByKey {
		return in.listVersions(t)
	}
	return t.Survey(sstable.ScanOptions{KeysOnly: true, Leaves: in.JSON}, in.showEntry, func(h sstable.Hole) error {
		last := h.Ordinal + h.Entries - 1
		return in.reportCorruption(h.Damage.File, h.Damage.Offset, fmt.Sprintf("the entries at ordinals %d to %d", h.Ordinal, last),
			h.Damage.Reason)
	})
}

func (in *inspection) printSegment(d *SegmentJSON, info sstable.Info) {
	in.printRow("segment", "%s", d.ID)
	in.printRow("file", "%s, %s", humanize.Key(d.File), humanize.Size(d.Bytes))
	in.printRow("seqs", "%d to %d", d.FirstSeq, d.LastSeq)
	in.printRow("entries", "%d, including %d segment records", d.Entries, *d.SegmentEntries)
	if info.MinKey == nil {
		in.printRow("keys", "none")
	} else {
		in.printRow("keys", "%d, %s to %s", *d.Keys, humanize.Key(string(info.MinKey)), humanize.Key(string(info.MaxKey)))
	}
	in.printRow("times", "%s to %s", d.FirstTime, d.LastTime)
	if d.IdempotencyKeys > 0 {
		in.printRow("retains", "%d idempotency keys, the last until %s", d.IdempotencyKeys, d.IdempotencyKeysExpire)
	}
	in.printRow("root", "%s", d.Root)
}

// listVersions lists the versions of the requested key.
func (in *inspection) listVersions(t *sstable.Table) error {
	it := t.Versions([]byte(in.Key), math.MaxUint64, true)
	for it.Next() {
		ordinal, err := t.Ordinal(it.Entry().Seq)
		if err != nil {
			return in.reportIfCorrupt(err)
		}
		if err := in.showEntry(ordinal, it.Entry()); err != nil {
			return in.reportIfCorrupt(err)
		}
	}
	if it.Err() != nil {
		return in.reportIfCorrupt(it.Err())
	}
	return nil
}

func (in *inspection) showEntry(ordinal uint64, e *sstable.Entry) error {
	if err := in.countListed(); err != nil {
		return err
	}
	if !in.JSON {
		in.out.Printf("%10d  %10d  %s  %-7s  %12d  %s\n", ordinal, e.Seq, timeOf(e.Time), e.Op.String(), e.ValueSize,
			humanize.Key(string(e.Key)))
		return in.out.Err
	}
	doc := entryJSON{Kind: "entry", Ordinal: &ordinal, Seq: e.Seq, Time: timeOf(e.Time), Op: e.Op.String(),
		JSONKey: humanize.KeyJSON(string(e.Key)), Size: e.ValueSize, ContentType: e.ContentType, Principal: e.Principal}
	if !in.ByKey {
		doc.LeafHash = e.Leaf.String()
	}
	return in.printJSON(doc)
}

// blockJSON is one data block of a segment.
type blockJSON struct {
	Kind             string `json:"kind"` // block
	Offset           uint64 `json:"offset"`
	StoredBytes      uint64 `json:"stored_bytes"`
	RawBytes         uint64 `json:"raw_bytes"`
	FirstOrdinal     uint64 `json:"first_ordinal"`
	Entries          uint64 `json:"entries"`
	humanize.JSONKey        // the first key
	Damaged          bool   `json:"damaged,omitempty"`
}

// listBlocks lists the data blocks.
func (in *inspection) listBlocks(t *sstable.Table) error {
	if !in.JSON {
		in.out.Printf("\n%12s  %8s  %8s  %10s  %7s  %s\n", "OFFSET", "STORED", "RAW", "ORDINAL", "ENTRIES", "FIRST KEY")
	}
	err := t.Blocks(func(b *sstable.BlockInfo) error {
		if err := in.countListed(); err != nil {
			return err
		}
		switch {
		case in.JSON:
			err := in.printJSON(blockJSON{Kind: "block", Offset: b.Offset, StoredBytes: b.StoredBytes, RawBytes: b.RawBytes,
				FirstOrdinal: b.FirstOrdinal, Entries: b.Entries, JSONKey: humanize.KeyJSON(string(b.FirstKey)), Damaged: b.Damage != nil})
			if err != nil || b.Damage == nil {
				return err
			}
		case b.Damage == nil:
			in.out.Printf("%12d  %8d  %8d  %10d  %7d  %s\n", b.Offset, b.StoredBytes, b.RawBytes, b.FirstOrdinal, b.Entries,
				humanize.Key(string(b.FirstKey)))
			return in.out.Err
		}
		return in.reportCorruption(b.Damage.File, b.Damage.Offset, humanize.Count(int(b.Entries), "entry", "entries"), b.Damage.Reason)
	})
	if errors.Is(err, errLimit) {
		in.listed = 0
		return nil
	}
	return in.reportIfCorrupt(err)
}
