package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// maxPlaintextExamples limits the versions that scribe erase names.
const maxPlaintextExamples = 10

// A plaintextReport describes the unencrypted data that no erasure affects: the versions of a
// subject's keys that have no subject, and the fields that indexes keep in clear.
type plaintextReport struct {
	Count    int             `json:"count"`
	Complete bool            `json:"complete"` // otherwise Count is a lower bound
	Examples []*client.Entry `json:"examples"`
	// ClearFields has the paths of the fields in clear, by the name of their index.
	ClearFields map[string][]string `json:"clear_fields,omitempty"`
	// DroppedIndexes has the ids of the dropped indexes that had fields in clear. Their rows remain.
	DroppedIndexes []uint32 `json:"dropped_indexes,omitempty"`

	// SearchedFrom is the seq from which the subject's keys were searched, if older segments were skipped.
	SearchedFrom uint64 `json:"searched_from,omitempty"`

	subjectIDs     []string
	failure        error // why the report is incomplete
	versionFailure error // why the search for versions has failed
}

// findPlaintext searches for the data that an erasure leaves. The erasure has succeeded, so an error
// or an interrupt only makes the report incomplete.
func findPlaintext(ctx context.Context, c *client.Client, subjectIDs []string, remains *client.Remains, scansOlder bool) *plaintextReport {
	r := &plaintextReport{Examples: []*client.Entry{}, ClearFields: make(map[string][]string)}
	r.subjectIDs = subjectIDs
	if remains != nil && remains.Incomplete == "" {
		r.ClearFields = remains.ClearFields
		r.DroppedIndexes = remains.DroppedIndexes
	} else {
		// The server has failed to examine the indexes.
		r.failure = r.addClearFields(ctx, c)
	}
	for _, id := range subjectIDs {
		r.versionFailure = cmp.Or(r.versionFailure, r.addVersions(ctx, c, id, scansOlder))
	}
	r.failure = cmp.Or(r.failure, r.versionFailure)
	if r.failure != nil && ctx.Err() != nil {
		r.failure = context.Cause(ctx)
	}
	if r.failure == nil && r.SearchedFrom > 0 {
		r.failure = fmt.Errorf("the entries before %d were skipped, because their segments have no subject index", r.SearchedFrom)
	}
	r.Complete = r.failure == nil
	return r
}

// checkNoVersions returns an error if the erasure leaves versions in plaintext, or the search for them has failed.
func (r *plaintextReport) checkNoVersions() error {
	switch {
	case r.Count > 0:
		return fmt.Errorf("the subject was erased, but its keys still have %s in plaintext, which nothing can remove; "+
			"add --accept-plaintext to accept that", humanize.Count(r.Count, "version", "versions"))
	case r.versionFailure != nil:
		// The cause is not wrapped, because its exit status or hint could suggest that nothing was erased.
		return fmt.Errorf("the subject was erased, but the search for plaintext versions of its keys failed: %v; "+
			"run the command again, or add --accept-plaintext", r.versionFailure)
	}
	return nil
}

func (r *plaintextReport) addClearFields(ctx context.Context, c *client.Client) error {
	indexes, err := c.Indexes(ctx)
	if err != nil {
		return fmt.Errorf("listing the indexes: %w", err)
	}
	for _, x := range indexes {
		if len(x.Clear) > 0 {
			r.ClearFields[x.Name] = x.Clear
		}
	}
	withClear, err := findClearIndexes(ctx, c)
	if client.IsCode(err, client.CodeForbidden) {
		return nil // a tenant cannot list the dropped indexes, which may be those of others
	}
	r.DroppedIndexes = slices.DeleteFunc(withClear, func(id uint32) bool {
		return slices.ContainsFunc(indexes, func(x client.Index) bool { return x.ID == id })
	})
	return err
}

// findClearIndexes returns the ids of all indexes that have ever declared fields in clear.
func findClearIndexes(ctx context.Context, c *client.Client) (ids []uint32, _ error) {
	query := url.Values{"index_rows": {"1"}, "limit": {"10000"},
		"start": {string(index.DeclarationKey(0))}, "end": {string(index.DeclarationKey(math.MaxUint32))}}
	var page struct{ Entries []client.Entry }
	body, err := c.Document(ctx, "/v1/range?"+query.Encode())
	if err != nil {
		return nil, fmt.Errorf("listing the dropped indexes: %w", err)
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, fmt.Errorf("listing the dropped indexes: %w", err)
	}
	for _, e := range page.Entries {
		if id, ok := index.DeclaredIndex([]byte(e.Key)); ok && index.ParseDeclaration(e.ContentType).Clear > 0 {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func (r *plaintextReport) addVersions(ctx context.Context, c *client.Client, subjectID string, scansOlder bool) error {
	wanted := maxPlaintextExamples - len(r.Examples)
	count, examples, err := c.CountPlaintext(ctx, subjectID, wanted, skipOlder(scansOlder, &r.SearchedFrom))
	r.Count += count
	r.Examples = append(r.Examples, examples...)
	return err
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
		p.Printf("not checked: the search for plaintext versions of the subject's keys is incomplete: %s\n", oneLine(r.failure.Error()))
	}
	if !r.Complete || r.Count > len(r.Examples) {
		for _, id := range r.subjectIDs {
			p.Printf("list them all with: scribe subject plaintext --id %s\n", id)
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
