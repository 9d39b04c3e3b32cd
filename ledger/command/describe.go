package command

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Info describes a command, for display and for offline log tools.
type Info struct {
	Kind     string // write, seal, record, check, merge, tiered, reserved, signed, signers, tree, index, backfill, erasure
	Time     int64  // microseconds since the epoch; 0 until the leader stamps it
	Ops      []Op
	Recorded *tlog.Descriptor // set for a record command
	Check    *RootCheck       // set for a check command
	Summary  string           // one line
}

// Describe decodes the payload of a raft.EntryNormal entry. Keys and values alias data.
func Describe(data []byte) (Info, error) {
	c, err := Decode(data)
	if err != nil {
		return Info{}, err
	}

	out := Info{Kind: fmt.Sprintf("kind %d", c.Kind), Time: c.Time}
	switch c.Kind {
	case KindWrite, KindReconciled, KindExtended:
		out.Kind, out.Ops = "write", c.Write.Ops
		out.Summary = describeWrite(&c.Write)
		if len(c.Lookups.Newest) > 0 {
			out.Summary += fmt.Sprintf(", checked at size %d", c.Lookups.Size)
		}
	case KindReserved:
		out.Kind, out.Ops = "reserved", c.Write.Ops
		out.Summary = describeWrite(&c.Write)
		if c.Reserved.Basis > 0 {
			out.Summary += fmt.Sprintf(", validated against the access keys as of size %d", c.Reserved.Basis)
		}
	case KindSeal:
		out.Kind, out.Summary = "seal", fmt.Sprintf("the memtable from seq %d", c.First)
		if c.First == SealAny {
			out.Summary = "the active memtable"
		}
	case KindRecord:
		out.Kind, out.Recorded = "record", &c.Record
		out.Summary = fmt.Sprintf("segment %s, root %s", c.Record.ID(), c.Record.Root)
	case KindMerge:
		out.Kind = "merge"
		out.Summary = "into segment " + tlog.SegmentID(c.Merge.FirstSeq, c.Merge.LastSeq)
	case KindAbandon:
		out.Kind = "abandon"
		out.Summary = "the compaction into segment " + tlog.SegmentID(c.Merge.FirstSeq, c.Merge.LastSeq)
	case KindTiered:
		t := &c.Tiered
		out.Kind = "tiered"
		out.Summary = fmt.Sprintf("segment %s, root %s, has object %.200q of %d bytes, SHA-256 %s",
			tlog.SegmentID(t.FirstSeq, t.LastSeq), t.Root, t.Object.Name, t.Object.Bytes, t.Object.SHA256)
	case KindSigned:
		out.Kind, out.Summary = "signed", "a checkpoint that does not parse"
		if at, _, err := tlog.ParseCheckpoint(c.Signed.Note); err == nil {
			out.Summary = fmt.Sprintf("the first %d entries of %s have root %s", at.Size, at.Origin, at.Root)
		}
	case KindAudit:
		out.Kind, out.Summary = "audit", fmt.Sprintf("%q has confirmed %d entries", c.Audit.Auditor, c.Audit.Checkpoint().Size)
	case KindChecklist:
		list := c.Checklist.List
		out.Kind, out.Summary = "checklist", fmt.Sprintf("cluster %.64q has the steps %q and the marks %q", list.Cluster, list.Steps, list.Marks)
	case KindSigners:
		out.Kind, out.Summary = "signers", "a change of the ledger's keys that does not parse"
		if change, _, err := sign.ParseChange(c.Signers.Note); err == nil {
			out.Summary = fmt.Sprintf("%s is signed by %s (%s)", change.Origin, joinKeys(change.Keys), change.Reason)
		}
	case KindTree:
		out.Kind, out.Summary = "tree", fmt.Sprintf("unless proofs cover the first %d entries", c.Size)
	case KindCheck:
		out.Kind, out.Check = "check", &c.Check
		out.Summary = fmt.Sprintf("the first %d entries have root %s", c.Check.Size, c.Check.Root)
	case KindAddIndex:
		d := c.IndexChange.Definition
		out.Kind, out.Summary = "index", fmt.Sprintf("add %s over the prefix %.64q", d.Name, d.Prefix)
	case KindSupplement:
		d := c.IndexChange.Definition
		out.Kind, out.Summary = "index", fmt.Sprintf("build %s over the prefix %.64q, with %d fields in clear", d.Name, d.Prefix, d.Clear)
	case KindDropIndex:
		out.Kind, out.Summary = "index", "drop "+c.IndexChange.Definition.Name
	case KindBackfill, KindRebuild:
		f := c.Backfill
		out.Kind = "backfill"
		out.Summary = fmt.Sprintf("%d rows of index %d, for the documents from seq %d and before seq %d", c.Rows.Count, f.Index, f.From, f.To)
	case KindErasure, KindLoss:
		out.Kind, out.Summary = "erasure", describeErasure(&c.Erasure)
	}

	// Decode has unwrapped a write's guard, encryption and index rows, so they are not kinds above.
	if c.Write.Guard.AssumesNoSubjects {
		out.Summary += ", unless the ledger has subjects"
	} else if c.Write.Guard.IsSet() {
		out.Summary += fmt.Sprintf(", with subjects as of %d entries and revision %d", c.Write.Guard.Size, c.Write.ErasureRevision)
	} else if c.Write.ErasureRevision != 0 {
		out.Summary += fmt.Sprintf(", encrypted as of revision %d", c.Write.ErasureRevision)
	}
	if c.IndexRevision != 0 {
		out.Summary += fmt.Sprintf(", with %d index rows as of revision %d", c.Rows.Count, c.IndexRevision)
	}
	return out, nil
}

func joinKeys(keys []sign.Public) string {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.Verifier
	}
	return strings.Join(names, ", ")
}

// describeWrite summarizes the first few ops of a write.
func describeWrite(w *Write) string {
	const most = 3
	var parts []string
	for i := range w.Ops {
		if i == most {
			parts = append(parts, fmt.Sprintf("and %d more", len(w.Ops)-most))
			break
		}
		op := &w.Ops[i]
		if op.OnlyZeroBalance {
			parts = append(parts, fmt.Sprintf("delete %.64q if its balance is 0", op.Key))
		} else if op.Op == tlog.OpDelete {
			parts = append(parts, fmt.Sprintf("delete %.64q", op.Key))
		} else if op.ChangesTerms() {
			parts = append(parts, fmt.Sprintf("change the terms of %.64q", op.Key))
		} else if op.Add != nil {
			parts = append(parts, fmt.Sprintf("add %v to %.64q", op.Add.Amount, op.Key))
		} else {
			parts = append(parts, fmt.Sprintf("put %.64q of %d bytes", op.Key, len(op.Value)))
		}
	}
	text := strings.Join(parts, ", ")
	if w.Decision != nil {
		text = "transfer: " + text
	} else if w.IsBatch {
		text = "batch: " + text
	}
	for i := range w.Checks {
		if i == most {
			text += fmt.Sprintf(", and %d more checks", len(w.Checks)-most)
			break
		}
		text += ", " + describeCheck(&w.Checks[i])
	}
	if w.IdempotencyKey != "" {
		text += fmt.Sprintf(", idempotency key %.64q", w.IdempotencyKey)
	}
	if len(w.Claims) > 0 {
		text += fmt.Sprintf(", with %d idempotency keys of a former cluster", len(w.Claims))
	}
	if w.CountsRejections {
		text += fmt.Sprintf(", after %d rejections", w.Rejections)
	}
	if w.BookRevision != 0 {
		text += fmt.Sprintf(", under the books of revision %d", w.BookRevision)
	}
	if w.Retention > 0 {
		text += fmt.Sprintf(", retained for %v", w.Retention)
	}
	return text
}

func describeCheck(c *Check) string {
	subject := fmt.Sprintf("check that %.64q", c.Key)
	switch {
	case c.IsRange && len(c.End) == 0:
		subject = fmt.Sprintf("check that the range from %.64q", c.Key)
	case c.IsRange:
		subject = fmt.Sprintf("check that the range from %.64q to %.64q", c.Key, c.End)
	}
	switch cond := &c.Condition; {
	case cond.Kind == IfUnchanged:
		return fmt.Sprintf("%s is unchanged from seq %d on", subject, cond.Seqs[0])
	case cond.Kind == IfMatch && cond.Any:
		return subject + " exists"
	case cond.Kind == IfMatch:
		return fmt.Sprintf("%s is at version %v", subject, cond.Seqs)
	case cond.Any:
		return subject + " is absent"
	default:
		return fmt.Sprintf("%s is not at version %v", subject, cond.Seqs)
	}
}
