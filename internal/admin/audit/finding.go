package audit

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Kind says what does not hold.
type Kind string

const (
	KindCheckpoint Kind = "checkpoint" // it is not signed as it should be
	KindHistory    Kind = "history"    // it does not continue the checkpoint that was seen before
	KindEntry      Kind = "entry"      // an entry is not the one that the log has signed
	KindSegment    Kind = "segment"    // the ledger records a segment with another root than its entries have
	KindFile       Kind = "file"       // a file or an object is damaged
	KindTree       Kind = "tree"       // hashes of the ledger tree are not those of its entries
)

// Finding is one thing that does not hold, and its place as exactly as it is known.
type Finding struct {
	Kind    Kind
	Segment string  // id; empty where it is about none
	File    string  // file, object or server
	Offset  *uint64 // in the file: of the block that the entry is in, or of the damage
	Seq     *uint64 // the entry
	Last    *uint64 // one of the entries from Seq to this one; nil when it is known which
	Key     []byte  // its key; nil when it is not known
	Problem string
}

// Error implements error.
func (f *Finding) Error() string {
	var b strings.Builder
	if f.Segment != "" {
		fmt.Fprintf(&b, "segment %s, ", f.Segment)
	}
	if f.File != "" {
		b.WriteString(f.File)
		if f.Offset != nil {
			fmt.Fprintf(&b, " at offset %d", *f.Offset)
		}
		b.WriteString(", ")
	}
	if f.Last != nil {
		fmt.Fprintf(&b, "entries %d to %d, ", *f.Seq, *f.Last)
	} else if f.Seq != nil {
		fmt.Fprintf(&b, "entry %d, ", *f.Seq)
	}
	if f.Key != nil {
		fmt.Fprintf(&b, "key %.200q, ", f.Key)
	}
	return strings.TrimSuffix(b.String(), ", ") + ": " + f.Problem
}

// Report is what one step of an audit came to.
type Report struct {
	Checkpoint tlog.Checkpoint // that was audited
	Note       string          // with its signatures
	Before     uint64          // entries that were audited before
	Behind     bool            // it is older than one that was seen before: nothing was checked, not even its signature
	NewKeys    []string        // that are trusted from now on, since those before have handed over to them
	NoValues   bool            // the hashes of values were taken in their place

	Entries    uint64 // read and hashed
	ValueBytes uint64 // of their values
	Records    uint64 // segment entries whose roots were computed again
	Uncovered  uint64 // entries that are there and that no signed checkpoint covers yet

	Findings []Finding
	More     bool  // there may be more findings: not all was looked at
	Stopped  error // why the step ended early, after it had findings
}

// Clean says that everything holds.
func (r *Report) Clean() bool { return len(r.Findings) == 0 }

// Damaged is the report of a source that could not be opened for damage; nil for any other error.
func Damaged(err error) *Report {
	var damage *vfs.CorruptError
	if !errors.As(err, &damage) {
		return nil
	}
	at := uint64(max(damage.Offset, 0))
	return &Report{Findings: []Finding{{Kind: KindFile, File: damage.File, Offset: &at, Problem: damage.Reason}}, More: true}
}

// ended returns the outcome of a step that has ended with err. Damage is a finding, and no error hides the findings before it.
func (r *Report) ended(err error) (*Report, error) {
	switch {
	case isDamage(err):
		r.Findings, r.More = append(r.Findings, Damaged(err).Findings...), true
	case err != nil && !r.Clean():
		r.Stopped, r.More = err, true
	default:
		return r, err
	}
	return r, nil
}

// unproven is the finding of a source that has given a proof which does not lead to the signed root.
func unproven(s Source) Finding {
	return Finding{Kind: KindTree, File: s.Name(), Problem: "its hashes of the ledger tree do not lead to the signed root: proofs from there fail"}
}

func (r *Report) add(f Finding) { r.Findings = append(r.Findings, f) }

// record is a segment entry: what the ledger says of one of its segments.
type record struct {
	seq             uint64
	tlog.Descriptor             // without its Root where the value was not given
	sum             merkle.Hash // of the value
}

// has says whether it records this root.
func (r *record) has(root merkle.Hash) bool {
	d := r.Descriptor
	d.Root = root
	return sha256.Sum256(d.Append(nil)) == r.sum
}

func (r *record) span() span { return span{r.FirstSeq, r.LastSeq} }

// recordOf reads a segment entry.
func recordOf(r *tlog.Record, value []byte) (record, error) {
	d, err := tlog.ParseDescriptor(value)
	switch {
	case err != nil:
		return record{}, err
	case d.ID() != string(r.Key):
		return record{}, fmt.Errorf("it describes segment %s", d.ID())
	case d.LastSeq >= r.Seq:
		return record{}, fmt.Errorf("it describes a segment that goes beyond it")
	}
	return record{r.Seq, d, sha256.Sum256(value)}, nil
}

// recordByKey reads a segment entry without its value. The key says all that the value does but the root, and the value's hash binds that.
func recordByKey(r *tlog.Record) (record, error) {
	first, last, err := tlog.ParseSegmentID(string(r.Key))
	if err != nil {
		return record{}, err
	}
	d := tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1}
	out, err := recordOf(r, d.Append(nil))
	out.sum = r.ValueHash
	return out, err
}

// wrongRoot says that the sorted form of a segment's entries is not what the ledger records.
func wrongRoot(r *record, got merkle.Hash, file string) Finding {
	seq := r.seq
	return Finding{Kind: KindSegment, Segment: r.ID(), File: file, Seq: &seq, Problem: fmt.Sprintf(
		"its entries, sorted, have root %s, and the ledger records another: what is proven to be absent or the newest by this segment may not be",
		got)}
}
