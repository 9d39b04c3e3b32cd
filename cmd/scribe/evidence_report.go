package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/tlog"
)

// evidenceReport describes a valid evidence file.
type evidenceReport struct {
	file    *client.EvidenceFile
	name    string
	trusted bool // its key was given or remembered, and not only named by the file or the server
	policy  bool // its cosignatures have met a policy
	audited client.Audited
}

// checkAuditor sets r.audited for the auditor key that the user has given, if any. A missing confirmation
// is not an error.
func (r *evidenceReport) checkAuditor(key string) (err error) {
	if key == "" {
		return nil
	}
	if r.audited, err = r.file.ConfirmedBy(key); errors.Is(err, client.ErrNotAudited) {
		return nil
	}
	return err
}

// describeAudit returns the first line of the verdict.
func (r *evidenceReport) describeAudit() string {
	if a := &r.audited; a.Entries {
		return fmt.Sprintf("confirmed by auditor %s at %s", humanize.Line(strings.TrimPrefix(a.Auditor, cosig.AuditorPrefix)), a.Time.Format(time.RFC3339))
	}
	return "stated by the issuer, not yet audited"
}

// printSummary prints the claim in words, followed by a conclusion.
func (r *evidenceReport) printSummary(w io.Writer, conclusion string) error {
	f, c := r.file, &r.file.Claim
	selected, values := "the newest version of each key, unless it is a delete", "with values"
	if c.History {
		selected = "every put and delete"
	}
	claim := [][2]string{{"keys", describeKeys(c)}, {"period", describePeriod(c)}}
	if f.Index != nil {
		claim, selected = describeAnswer(f), "each key whose newest version matches"
		if c.History {
			selected = "every matching put, also if it was replaced or deleted"
		}
	}
	if c.NoValues {
		values = "without values"
	}
	var erased, expired int
	for i := range f.Records {
		if f.Records[i].Expired {
			expired++
		} else if f.Records[i].Erased {
			erased++
		}
	}
	switch {
	case erased > 0 && expired > 0:
		values += fmt.Sprintf(" except for %d proven to be erased and %d to have expired", erased, expired)
	case erased > 0:
		values += fmt.Sprintf(" except for %d proven to be erased", erased)
	case expired > 0:
		values += fmt.Sprintf(" except for %d proven to have expired", expired)
	}
	witnesses := "no witness signatures"
	if names := humanize.Line(strings.Join(f.Cosigners, ", ")); names != "" && r.policy {
		witnesses = names + "; the checkpoint meets the policy"
	} else if names != "" {
		witnesses = names + "; not verified without --policy"
	}
	claim = append(claim, [2]string{"records", fmt.Sprintf("%d, %s: %s", len(f.Records), values, selected)})
	for _, t := range f.Totals {
		claim = append(claim, [2]string{"total", fmt.Sprintf("%q = %s, from %d of %s", t.Path, t.Sum, t.Count, humanize.Count(len(f.Records), "record", "records"))})
	}
	out := bufio.NewWriter(w)
	for _, line := range append(claim, [][2]string{
		{"ledger", fmt.Sprintf("%s, %d entries, root %s", humanize.Line(f.Checkpoint.Origin), f.Checkpoint.Size, f.Checkpoint.Root)},
		{"witnesses", witnesses},
		{"fingerprint", client.Fingerprint(f.VerifierKey)},
		{"id", f.ID.String()},
	}...) {
		fmt.Fprintf(out, "%-12s %s\n", line[0], line[1])
	}
	fmt.Fprintln(out, r.describeAudit()+"\n"+conclusion)
	return out.Flush()
}

// printRecords prints one line for each record, without its value unless that is a balance. Only the
// history of a key range proves which version precedes another, and only without a start that none does.
func (r *evidenceReport) printRecords(w io.Writer) error {
	out, claim := bufio.NewWriter(w), &r.file.Claim
	newest := make(map[string]*big.Int)
	for _, e := range r.file.Records {
		var before *big.Int
		if key := string(e.Key); claim.History && claim.Query == nil {
			var isListed bool
			if before, isListed = newest[key]; !isListed && claim.FromTime.IsZero() {
				before = new(big.Int)
			}
			newest[key] = balanceAfter(e.Op == tlog.OpDelete, e.Value)
		}
		op := describeOp(e.Op.String(), e.Erased, e.Expired)
		row := fmt.Sprintf("%10d  %s  %-7s %12d  %s\n", e.Seq, formatClaimTime(time.UnixMicro(e.Time)), op,
			e.ValueSize, humanize.Key(string(e.Key)))
		out.WriteString(newBalanceChange(e.ContentType, e.Value, before).appendToRow(row))
	}
	return out.Flush()
}

func describeKeys(c *client.EvidenceOptions) string {
	text := "all keys"
	for _, part := range [][2]string{{" with the prefix ", c.Prefix}, {" from ", c.Start}, {" before ", c.End}} {
		if part[1] != "" {
			text += part[0] + humanize.Key(part[1])
		}
	}
	if c.Prefix == "" && c.End == c.Start+"\x00" {
		return "the key " + humanize.Key(c.Start)
	}
	return text
}

func describePeriod(c *client.EvidenceOptions) string {
	switch {
	case c.ToTime.IsZero():
		return "up to and including " + formatClaimTime(c.AsOfTime)
	case c.FromTime.IsZero():
		return "before " + formatClaimTime(c.ToTime)
	}
	return "from " + formatClaimTime(c.FromTime) + " until just before " + formatClaimTime(c.ToTime)
}

func formatClaimTime(t time.Time) string { return t.UTC().Format(humanize.TimeLayout) }

// printJSON prints the report as one object. Its claim and records are as in the file, so that
// scripts can extract them from either form. records is omitted unless withRecords is set.
func (r *evidenceReport) printJSON(w io.Writer, withRecords bool) error {
	f := r.file
	var doc struct {
		Verified     bool                   `json:"verified"`
		File         string                 `json:"file"`
		ID           string                 `json:"id"`
		Claim        json.RawMessage        `json:"claim"`
		Count        int                    `json:"count"`
		Origin       string                 `json:"origin"`
		TreeSize     uint64                 `json:"tree_size"`
		Root         string                 `json:"root"`
		Signed       bool                   `json:"signed"`
		Key          string                 `json:"verifier_key"`
		Fingerprint  string                 `json:"fingerprint"`
		Cosigners    []string               `json:"cosigners"`
		Witnessed    bool                   `json:"meets_policy"`
		Audited      bool                   `json:"audited"`
		ConfirmedBy  string                 `json:"confirmed_by,omitempty"`
		Sums         []client.EvidenceTotal `json:"sums,omitempty"`
		HasNeighbors bool                   `json:"has_neighbors"`
		NeighborKeys []humanize.JSONKey     `json:"neighbor_keys"`
		OtherRecords int                    `json:"other_records"`
		Index        *answerJSON            `json:"index,omitempty"`
		Records      json.RawMessage        `json:"records,omitempty"`
	}
	if err := json.Unmarshal(f.JSON(), &doc); err != nil { // sets ID, Claim and Records
		return err
	}
	if !withRecords {
		doc.Records = nil
	}
	doc.Audited = r.audited.Entries
	if doc.Audited {
		doc.ConfirmedBy = r.audited.Auditor
	}
	doc.Index = toAnswerJSON(f.Index)
	doc.Verified, doc.Signed, doc.Witnessed, doc.File = true, r.trusted, r.policy, r.name
	doc.Origin, doc.TreeSize, doc.Root = f.Checkpoint.Origin, f.Checkpoint.Size, f.Checkpoint.Root.String()
	doc.Key, doc.Fingerprint, doc.Cosigners = f.VerifierKey, client.Fingerprint(f.VerifierKey), append([]string{}, f.Cosigners...)
	doc.Count, doc.OtherRecords, doc.NeighborKeys = len(f.Records), f.OtherRecords, []humanize.JSONKey{}
	for _, key := range f.NeighborKeys {
		doc.NeighborKeys = append(doc.NeighborKeys, humanize.KeyJSON(key))
	}
	doc.Sums, doc.HasNeighbors = f.Totals, f.HasNeighbors
	return json.NewEncoder(w).Encode(&doc)
}
