package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// maxPlaintextExamples limits the versions that scribe erase names.
const maxPlaintextExamples = 10

// A plaintextReport describes the unencrypted versions of a subject's keys, which no erasure affects.
type plaintextReport struct {
	Count    int             `json:"count"`
	Complete bool            `json:"complete"` // otherwise Count is a lower bound
	Examples []*client.Entry `json:"examples"`

	failure error // why the search is incomplete
}

// findPlaintext searches for at most maxCountTime. The erasure has succeeded, so an error only makes
// the report incomplete.
func findPlaintext(ctx context.Context, c *client.Client, subjectID string) *plaintextReport {
	scan, cancel := context.WithTimeoutCause(ctx, maxCountTime, fmt.Errorf("it takes longer than %s", maxCountTime))
	defer cancel()
	r := &plaintextReport{Examples: []*client.Entry{}}
	for e, err := range c.PlaintextVersions(scan, subjectID) {
		if r.failure = err; err != nil {
			if scan.Err() != nil {
				r.failure = context.Cause(scan)
			}
			return r
		}
		if r.Count++; len(r.Examples) < maxPlaintextExamples {
			r.Examples = append(r.Examples, e)
		}
	}
	r.Complete = true
	return r
}

// print prints nothing if it is certain that there is no such version.
func (r *plaintextReport) print(p *humanize.Printer, subjectID string) {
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
		p.Printf("list them all with: scribe subject plaintext --id %s\n", subjectID)
	}
}

func newSubjectPlaintextCommand(run *runner, out *printer) *cobra.Command {
	var subject subjectFlags
	cmd := &cobra.Command{
		Use:   "plaintext SUBJECT",
		Short: "List the versions of a subject's keys that cannot be erased",
		Long: `Plaintext lists the versions that were written without a subject, for each key
that has ever had a value of SUBJECT. It scans the keys of the whole ledger.`,
		Example: "  scribe put customers/7/address '9 Old St'\n" + subjectExample + "  scribe subject plaintext customer-7",
		Args:    subject.checkArgs,
	}
	subject.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		status, err := c.DescribeSubject(ctx, subject.parse(args[0]))
		if err != nil {
			return err
		}
		return out.printEntriesTo(out.stdout, c.PlaintextVersions(ctx, status.ID), 0)
	})
}
