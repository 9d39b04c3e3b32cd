package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// leavesPlaintext reports whether err ends an erasure or a closing that has taken effect. The command then
// prints its report before it fails.
func leavesPlaintext(err error) bool { return errors.As(err, new(*client.PlaintextError)) }

// A plaintextReport describes the unencrypted data that no erasure affects: the versions of a
// subject's keys that have no subject, and the fields that indexes keep in clear.
type plaintextReport struct {
	Count    int                       `json:"count"`
	Complete bool                      `json:"complete"` // otherwise Count is a lower bound
	Examples []client.PlaintextVersion `json:"examples"`
	// ClearFields has the paths of the fields in clear, by the name of their index.
	ClearFields map[string][]string `json:"clear_fields,omitempty"`
	// DroppedIndexes has the ids of the dropped indexes that had fields in clear. Their rows remain.
	DroppedIndexes []uint32 `json:"dropped_indexes,omitempty"`

	// SearchedFrom is the seq from which the subject's keys were searched, if older segments were skipped.
	SearchedFrom uint64 `json:"searched_from,omitempty"`

	subjectIDs []string
	incomplete string // the reason
}

// newPlaintextReport arranges what the node has reported with the receipt of an erasure.
func newPlaintextReport(receipt *client.ErasureReceipt) *plaintextReport {
	found := receipt.Plaintext
	remains := cmp.Or(receipt.Remains, new(client.Remains))
	r := &plaintextReport{
		Count: found.Count, Examples: found.Examples, SearchedFrom: found.SearchedFrom,
		ClearFields: remains.ClearFields, DroppedIndexes: remains.DroppedIndexes,
		incomplete: cmp.Or(found.Incomplete, remains.Incomplete),
	}
	if r.incomplete == "" && r.SearchedFrom > 0 {
		r.incomplete = fmt.Sprintf("the entries before %d were skipped, because their segments have no subject index", r.SearchedFrom)
	}
	r.Complete = r.incomplete == ""

	r.subjectIDs = []string{receipt.SubjectID}
	for _, reached := range receipt.Reached {
		r.subjectIDs = append(r.subjectIDs, reached.ID)
	}
	for _, version := range found.Examples {
		r.subjectIDs = append(r.subjectIDs, version.SubjectID)
	}
	slices.Sort(r.subjectIDs)
	r.subjectIDs = slices.Compact(r.subjectIDs)
	return r
}

// skipOlder returns a client.SubjectRecordsOptions.Skipped that sets *from, or nil with --scan-older.
func skipOlder(scansOlder bool, from *uint64) func(uint64) {
	if scansOlder {
		return nil
	}
	return func(seq uint64) { *from = seq }
}

// print prints nothing if it is certain that there is no such data.
func (r *plaintextReport) print(p *humanize.Printer) {
	for _, name := range slices.Sorted(maps.Keys(r.ClearFields)) {
		p.Printf("not erased: index %s keeps in clear any values that the subject's documents had in %s\n",
			humanize.Line(name), humanize.Line(strings.Join(r.ClearFields[name], ", ")))
	}
	for _, id := range r.DroppedIndexes {
		p.Printf("not erased: the dropped index with the id %d keeps any values that the subject's documents had in its clear fields\n", id)
	}
	if r.Count > 0 {
		p.Printf("not erased: the subject's keys have %s in plaintext, written without a subject\n", humanize.Count(r.Count, "version", "versions"))
	}
	for _, e := range r.Examples {
		p.Printf("  entry %d, key %s\n", e.Seq, humanize.Key(e.Key))
	}
	if !r.Complete {
		p.Printf("not checked: the search for plaintext versions of the subject's keys is incomplete: %s\n", oneLine(r.incomplete))
	}
	if !r.Complete || r.Count > len(r.Examples) {
		for _, id := range r.subjectIDs {
			p.Printf("list them all with: scribe subject plaintext --id %s\n", humanize.Line(id))
		}
	}
}

func newSubjectPlaintextCommand(run *runner, out *printer) *cobra.Command {
	var subject subjectFlags
	cmd := &cobra.Command{
		Use:   "plaintext SUBJECT",
		Short: "List the versions of a subject's keys that cannot be erased",
		Long: `Plaintext lists the versions that were written without a subject, for each key
that has ever had a value of SUBJECT. Segments from before feature level 7 are
read in full.`,
		Example: "  scribe put customers/7/address '9 Old St'\n" + subjectExample + "  scribe subject plaintext customer-7",
		Args:    subject.checkArgs,
	}
	subject.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		status, err := c.DescribeSubject(ctx, subject.parse(args[0]))
		if err != nil {
			return err
		}
		return out.printEntriesTo(out.stdout, c.PlaintextVersions(ctx, status.ID), nil, 0)
	})
}

// whoAmI describes the client's access key, as far as that is known.
func whoAmI(ctx context.Context, c *client.Client) (caller struct{ Role, Tenant string }) {
	if body, err := c.Document(ctx, "/v1/whoami"); err == nil {
		_ = json.Unmarshal(body, &caller)
	}
	return caller
}
