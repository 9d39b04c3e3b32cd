package audit

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Kind classifies a Finding.
type Kind string

const (
	KindCheckpoint Kind = "checkpoint" // the checkpoint is not properly signed
	KindHistory    Kind = "history"    // the checkpoint is inconsistent with the previous one
	KindEntry      Kind = "entry"      // an entry differs from the one that the log signed
	KindSegment    Kind = "segment"    // a segment's recorded root or key filter does not match its entries
	KindInvariant  Kind = "invariant"  // the log has signed entries that break one of its rules
	KindIndex      Kind = "index"      // the rows of an index do not match its documents
	KindExtract    Kind = "extract"    // an extract record does not match the entries
	KindAccounts   Kind = "accounts"   // an entry breaks an account rule
	KindAnswer     Kind = "answer"     // a signed answer does not match the entries
	KindFile       Kind = "file"       // a file or object is corrupt
	KindTree       Kind = "tree"       // stored ledger tree hashes do not match the entries
)

// Finding is a verification failure and its location, as far as it is known.
type Finding struct {
	Kind    Kind       `json:"kind"`
	Segment string     `json:"segment,omitempty"`  // segment ID, if applicable
	File    string     `json:"file,omitempty"`     // file, object or server
	Offset  *uint64    `json:"offset,omitempty"`   // file offset of the entry's block or of the corruption
	Seq     *uint64    `json:"seq,omitempty"`      // the entry
	Last    *uint64    `json:"last_seq,omitempty"` // if set, the entry is somewhere in [Seq, Last]
	Key     []byte     `json:"key,omitempty"`      // the entry's key, if known
	Problem string     `json:"problem"`
	Rule    string     `json:"rule,omitempty"`    // the account rule that is broken
	Subject string     `json:"subject,omitempty"` // identifies the violation, if its location does not
	Fork    *[2]string `json:"fork,omitempty"`    // the pinned checkpoint, and one that contradicts it
	Known   bool       `json:"-"`                 // an earlier step has reported it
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
	if f.Last != nil && f.Seq != nil {
		fmt.Fprintf(&b, "entries %d to %d, ", *f.Seq, *f.Last)
	} else if f.Seq != nil {
		fmt.Fprintf(&b, "entry %d, ", *f.Seq)
	}
	if f.Key != nil {
		fmt.Fprintf(&b, "key %.200q, ", f.Key)
	}
	return strings.TrimSuffix(b.String(), ", ") + ": " + f.Problem
}

// Report is the result of one audit step.
type Report struct {
	Checkpoint tlog.Checkpoint // the audited checkpoint
	Note       string          // the checkpoint with its signatures
	Before     uint64          // entries audited in earlier steps
	// the checkpoint is older than the previous one; not even its signature was checked
	Behind   bool
	NewKeys  []string // newly trusted keys, which succeed the previous ones
	NoValues bool     // value hashes were used instead of values
	// FormerOrigin is the previous checkpoint's origin, if a restore or a failover has changed it.
	FormerOrigin string

	Entries    uint64 // entries read and hashed
	ValueBytes uint64 // total size of their values
	Records    uint64 // segment entries whose roots were recomputed
	Filters    uint64 // filter records whose key filters were recomputed
	Extracts   uint64 // extract records that were recomputed
	Indexes    int    // indexes whose rows were compared with their documents
	Uncovered  uint64 // entries not yet covered by a signed checkpoint
	Newer      uint64 // the least number of entries that a server had after the checkpoint
	Answers    AnswerCounts
	Books      []BookCoverage // the current books, if the account rules were checked
	Gaps       journal.Gaps   // of all audited entries, if the account rules were checked

	Audited     uint64   // entries audited in this step and earlier ones
	AuditedTime *int64   // time of the last one, if it is known
	Skipped     []string // describes what was not checked
	// LogProblems has one error for each answer log that needs the operator's attention, such as a damaged
	// one. Skipped describes them too. A confirmation does not cover answers, so they do not prevent one.
	LogProblems []error
	// Confirmable indicates that every check has covered every entry of the checkpoint, without a
	// finding (see canConfirm). It requires Options.Confirm.
	Confirmable bool
	ConfirmedBy string // the auditor key, if the caller has published a confirmation

	Findings []Finding // including those of earlier steps
	More     bool      // the audit was incomplete, so there may be more findings
	Stopped  error     // the error that ended the step after it had findings
	Cleared  int       // earlier findings that were dropped, because their statements were proven true

	isAccepted     bool        // the checkpoint has passed its checks
	talliedIndexes *indexState // the definitions with which the pass has counted rows; may be nil
	provenTrue     []Finding   // the known findings whose statements this step has proven true
	// hasUndecidedLies indicates that the file Options.Lies has lines that this step could not decide.
	hasUndecidedLies bool
	// hasPendingTransfer is as in stepOutcome.
	hasPendingTransfer bool
}

// Clean reports whether there are no findings.
func (r *Report) Clean() bool { return len(r.Findings) == 0 }

// NewFindings returns the number of findings that no earlier step has reported.
func (r *Report) NewFindings() int {
	return len(slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.Known }))
}

// CorruptionReport returns the report for a source that could not be opened because it is corrupt.
// It returns nil for any other error.
func CorruptionReport(err error) *Report {
	var damage *vfs.CorruptError
	if !errors.As(err, &damage) || isCatalogCorruption(err) {
		return nil
	}
	at := uint64(max(damage.Offset, 0))
	return &Report{Findings: []Finding{{Kind: KindFile, File: damage.File, Offset: &at, Problem: damage.Reason}}, More: true}
}

// finishWithError returns the result of a step that ended with err. Corruption becomes a finding,
// and an error never hides earlier findings.
func (r *Report) finishWithError(err error) (*Report, error) {
	switch {
	case isCorruption(err):
		r.Findings, r.More = append(r.Findings, CorruptionReport(err).Findings...), true
	case err != nil && !r.Clean():
		r.Stopped, r.More = err, true
	default:
		return r, err
	}
	return r, nil
}

// addAttempt adds the progress that an earlier attempt at the same step has saved, and the changes of
// trust that it has accepted.
func (r *Report) addAttempt(earlier *Report) {
	r.FormerOrigin = cmp.Or(earlier.FormerOrigin, r.FormerOrigin)
	if r.NewKeys == nil {
		r.NewKeys = earlier.NewKeys
	}
	if r.Before > earlier.Before {
		// A compaction's output makes this attempt read some of those entries again.
		r.Entries = min(r.Entries+r.Before-earlier.Before, r.Checkpoint.Size)
		r.Records += earlier.Records
		r.Filters += earlier.Filters
		r.Before = earlier.Before
	}
}

// badProofFinding returns the finding for a source whose proof does not lead to the signed root.
func badProofFinding(s Source) Finding {
	return Finding{Kind: KindTree, File: s.Name(), Problem: "the source's ledger tree hashes do not lead to the " +
		"signed root, so its proofs fail"}
}

func (r *Report) add(f Finding) { r.Findings = append(r.Findings, f) }

// addBounded is like add for findings whose number the ledger controls.
func (r *Report) addBounded(f Finding) {
	if len(r.Findings) < maxReported {
		r.add(f)
	} else {
		r.More = true
	}
}

func (r *Report) skip(what string) { r.Skipped = append(r.Skipped, what) }

// addLogProblem notes a problem of an answer log. Tenants control their number, so it is bounded.
func (r *Report) addLogProblem(err error) {
	if len(r.LogProblems) < maxReported {
		r.LogProblems = append(r.LogProblems, err)
		r.skip(err.Error())
	}
}

// segmentRecord is a parsed segment entry, in which the ledger describes one of its segments, or
// a filter record.
type segmentRecord struct {
	seq             uint64
	tlog.Descriptor              // Root is unset if the value was not available
	sum             merkle.Hash  // hash of the value
	filter          *merkle.Hash // the root that a filter record states; nil for a segment entry
}

// hasRoot reports whether r records the given root.
func (r *segmentRecord) hasRoot(root merkle.Hash) bool {
	d := r.Descriptor
	d.Root = root
	return sha256.Sum256(d.Append(nil)) == r.sum
}

func (r *segmentRecord) span() span { return span{r.FirstSeq, r.LastSeq} }

// parseRecord parses a segment entry.
func parseRecord(r *tlog.Record, value []byte) (segmentRecord, error) {
	d, err := tlog.ParseDescriptor(value)
	switch {
	case err != nil:
		return segmentRecord{}, err
	case d.ID() != string(r.Key):
		return segmentRecord{}, fmt.Errorf("the record describes segment %s", d.ID())
	case d.LastSeq >= r.Seq:
		return segmentRecord{}, fmt.Errorf("the record describes a segment that does not precede it")
	}
	return segmentRecord{seq: r.Seq, Descriptor: d, sum: sha256.Sum256(value)}, nil
}

// recordByKey parses a segment entry without its value. The key contains every field except the
// root, and the value's hash commits to the root.
func recordByKey(r *tlog.Record) (segmentRecord, error) {
	first, last, err := tlog.ParseSegmentID(string(r.Key))
	if err != nil {
		return segmentRecord{}, err
	}
	d := tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1}
	out, err := parseRecord(r, d.Append(nil))
	out.sum = r.ValueHash
	return out, err
}

// wrongRoot returns the finding for a segment whose sorted entries do not have the recorded root.
func wrongRoot(r *segmentRecord, got merkle.Hash, file string) Finding {
	seq := r.seq
	return Finding{Kind: KindSegment, Segment: r.ID(), File: file, Seq: &seq, Problem: fmt.Sprintf(
		"its sorted entries have root %s, but the ledger records a different root: absence and "+
			"latest-version proofs from this segment may be false",
		got)}
}
