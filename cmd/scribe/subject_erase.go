package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// maxCountTime limits the count of values that precedes the confirmation of an erasure.
const maxCountTime = 10 * time.Second

var errHeld = errors.New("the subject is under a legal hold")

// eraseCmd implements scribe erase.
type eraseCmd struct {
	env    *environment
	prompt *prompter
	out    *printer
	exit   *exitPolicy

	subject        subjectFlags
	yes            bool
	opts           client.EraseOptions
	output, replay string
	trust          trustFlags
}

func newEraseCommand(run *runner, env *environment, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	ec := &eraseCmd{env: env, prompt: prompt, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "erase SUBJECT | --replay FILE",
		Short: "Erase all values of a subject by destroying its keys",
		Long: `Erase makes every value that was written for SUBJECT permanently unreadable, on
all members and in all archives, and in a backup after its next scribe backup.
It counts the affected entries and asks for confirmation. A protected ledger
requires the admin role, or a tenant's access key with --manage-subjects.

Without --tenant, an admin also erases each tenant's subject of this name that
access keys without a tenant have written to, but none that only a tenant has
written to. Values in several tenants, or under the prefixes of several writers,
may belong to different people, so erase then requires --all-prefixes. A legal
hold on one of the subjects prevents the erasure of all.

The entries remain, with their keys, sizes, times and writers, so all proofs stay
valid. A later write for SUBJECT gets a new key. Erase reports the fields that
indexes keep in clear, and the values under a tenant's prefixes that belong to
another subject of the same name.

Nothing can remove a version that was written without a subject. If the subject's
keys have such versions, erase lists them after it has saved the receipt, and
fails unless you pass --accept-plaintext.

The values are unreadable immediately. While the key store is down, and for up to
seven days after a takeover of it, the cluster destroys the keys later. Erase then
succeeds, and says when.

--output FILE saves the receipt, which anyone can check with scribe verify
--proof. With --verifier-key, the command succeeds only if that key has signed the receipt.

--replay FILE repeats what scribe subject list --output has saved: revocations,
rotations, closings of tenants, legal holds, erasures and expiries. Run it after a
restore or a recovery. It only removes access, and names the applications that
need a new key. After a complete list, the ledger serves the values that it has
withheld, and admits applications. If the list ends your own access key or the
last admin key, the command does the rest and fails. The list of another ledger
is rejected.`,
		Example: `  scribe put customers/7/address '12 Main St' --subject customer-7
  scribe erase customer-7 --yes --output receipt.json
  scribe subject list --output erasures.ndjson
  scribe erase --replay erasures.ndjson --yes`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("replay") {
				return cobra.ExactArgs(0)(cmd, args)
			}
			return ec.subject.checkArgs(cmd, args)
		},
	}
	ec.subject.addFlags(cmd)
	cmd.Flags().BoolVarP(&ec.yes, "yes", "y", false, "do not count the entries or ask for confirmation")
	cmd.Flags().BoolVar(&ec.opts.AllPrefixes, "all-prefixes", false, "erase even if the values are under the prefixes of several writers or tenants")
	cmd.Flags().BoolVar(&ec.opts.AcceptPlaintext, "accept-plaintext", false, "succeed even if the subject's keys have versions in plaintext")
	cmd.Flags().BoolVar(&ec.opts.ScanOlder, "scan-older", false, "also search the segments from before feature level 7, which are read in full")
	cmd.Flags().StringVarP(&ec.output, "output", "o", "", "write the receipt to `FILE`")
	cmd.Flags().StringVar(&ec.replay, "replay", "", "repeat the erasures, holds and revocations listed in `FILE`")
	ec.trust.addFlags(cmd)
	for _, flag := range []string{"id", "tenant", "output", "verifier-key"} {
		cmd.MarkFlagsMutuallyExclusive("replay", flag)
	}
	return run.withClient(cmd, ec.run)
}

func (ec *eraseCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if len(args) == 0 {
		return ec.replayList(ctx, c)
	}
	if err := ec.out.reserveStdout(ec.output); err != nil {
		return err
	}
	subject := ec.subject.parse(args[0])
	err := ec.eraseSubject(ctx, c, subject)
	isUnclear := client.IsCode(err, client.CodeSubjectNotFound) || isAmbiguousName(err)
	if isUnclear && subject.Name != "" {
		return ec.out.explainUnknownSubject(err, findNamesakes(ctx, c, subject))
	}
	return err
}

// isAmbiguousName reports whether an erasure was rejected because its name may stand for different people.
func isAmbiguousName(err error) bool {
	return client.IsCode(err, client.CodeSubjectAmbiguous)
}

// warnOfWriters names the writers whose values an erasure would reach, if there are several. The node
// decides whether to reject the erasure, so a failed search is no error here.
func (ec *eraseCmd) warnOfWriters(ctx context.Context, c *client.Client, subject client.Subject) {
	found, err := c.FindWriterPrefixes(ctx, subject)
	if err != nil || len(found.Prefixes) < 2 {
		return
	}

	var places []string
	for _, p := range found.Prefixes {
		places = append(places, fmt.Sprintf("%s (%.80s)", humanize.Key(p.Prefix), humanize.Line(strings.Join(p.Writers, " "))))
	}
	text := "the subject has values under the prefixes of several writers, such as " + strings.Join(places, ", ")
	if !ec.opts.AllPrefixes {
		text += "; the erasure needs --all-prefixes"
	}
	fmt.Fprintln(ec.env.stderr, "scribe: erase: "+text)
}

func (ec *eraseCmd) eraseSubject(ctx context.Context, c *client.Client, subject client.Subject) error {
	if !ec.yes {
		ec.warnOfWriters(ctx, c, subject)
		if err := ec.confirm(ctx, c, subject, cmp.Or(subject.Name, subject.ID)); err != nil {
			return err
		}
	}
	if err := ec.trust.applyAndCheck(ctx, ec.env, ec.exit, c); err != nil {
		return err
	}
	r, erasureErr := c.EraseWithOptions(ctx, subject, ec.opts)
	if errors.As(erasureErr, new(*client.OutcomeUnknownError)) {
		return fmt.Errorf("%w; it is safe to run the command again", erasureErr)
	}
	if erasureErr != nil && !leavesPlaintext(erasureErr) {
		return erasureErr
	}

	if err := ec.out.saveReceipt(r, ec.output); err != nil {
		return fmt.Errorf("the subject was erased, but its receipt was not saved: %w; run the command again for another", err)
	}
	// The summary of r.Remains would repeat the indexes, which have lines of their own below.
	fmt.Fprintln(ec.env.stderr, "scribe: erase: the keys, sizes, times and writers of the subject's entries remain readable")
	fmt.Fprintln(ec.env.stderr, "scribe: erase: a backup keeps the subject's keys until the next scribe backup to its location")
	if ec.opts.ScanOlder && r.Left != nil && r.Left.Incomplete != "" && subject.Name != "" && (subject.Tenant != "" || whoAmI(ctx, c).Tenant != "") {
		r.Left = cmp.Or(scanForNamesake(ctx, c, subject, r.SubjectID), r.Left)
	}
	err := ec.out.printErasure(r, len(c.Verifiers()) > 0, "erased", newPlaintextReport(r), newNamesakeReport(r.Left, subject))
	return cmp.Or(err, erasureErr)
}

// scanForNamesake searches all segments for what the erasure of a tenant's subject leaves. It returns nil if it fails.
func scanForNamesake(ctx context.Context, c *client.Client, subject client.Subject, erasedID string) *client.Namesakes {
	left := new(client.Namesakes)
	for e, err := range c.SubjectRecords(ctx, subject, client.SubjectRecordsOptions{KeysOnly: true}) {
		switch {
		case err != nil:
			return nil
		case e.Erased || e.SubjectID == erasedID:
		case left.Subjects == nil:
			left.Subjects = []client.Namesake{{ID: e.SubjectID, Count: 1, Seq: e.Seq, Key: e.Key}}
		default:
			left.Subjects[0].Count++
		}
	}
	return left
}

// confirm shows what an erasure affects, and asks whether to continue.
func (ec *eraseCmd) confirm(ctx context.Context, c *client.Client, subject client.Subject, name string) error {
	reach, err := findReach(ctx, c, subject)
	if err != nil {
		return err
	}
	if reach.status.TenantHold {
		return fmt.Errorf("%w on its whole tenant; an admin can release it with scribe tenant release", errHeld)
	}
	if reach.status.Hold {
		return fmt.Errorf("%w; release it with scribe subject release", errHeld)
	}
	affected := "0 values"
	if reach.status.ID != "" {
		affected, err = countValues(ctx, c, reach.status.ID, ec.opts.ScanOlder)
		if err != nil {
			return fmt.Errorf("counting the subject's values: %w", err)
		}
	}
	text := fmt.Sprintf("permanently erases %s of the subject %s", affected, humanize.Key(name))
	if reach.status.Tenant != "" {
		text += " in the tenant " + humanize.Line(reach.status.Tenant)
	}
	for _, n := range reach.others {
		text += fmt.Sprintf(", and %s in the tenant %s", humanize.Count(n.Count, "value", "values"), humanize.Line(n.Tenant))
	}
	if reach.incomplete != "" && ec.opts.AllPrefixes {
		text += fmt.Sprintf(", and possibly values in further tenants (%s)", humanize.Line(reach.incomplete))
	}
	if whoAmI(ctx, c).Tenant != "" {
		text += ", and any under prefixes of the tenant that your access key cannot read"
	}
	return ec.prompt.confirmChange(false, text)
}

// An erasureReach describes the subjects that an erasure affects.
type erasureReach struct {
	// status is empty if the name has no subject of its own, and stands for those of several tenants.
	status client.SubjectStatus
	// others are the further subjects, in tenants, that access keys without a tenant have written to.
	others     []client.Namesake
	incomplete string // why there may be more of them
}

// findReach returns the subjects that an erasure of subject affects.
func findReach(ctx context.Context, c *client.Client, subject client.Subject) (erasureReach, error) {
	status, err := c.DescribeSubject(ctx, subject)
	isUnknown := client.IsCode(err, client.CodeSubjectNotFound)
	if err != nil && !isUnknown {
		return erasureReach{}, err
	}
	reach := erasureReach{status: status}
	if subject.Name == "" || subject.Tenant != "" {
		return reach, err
	}
	found, _ := c.FindNamesakes(ctx, subject) // The erasure reports a failed search.
	reach.incomplete = found.Incomplete
	for _, n := range found.Subjects {
		if n.Shared && n.ID != status.ID {
			reach.others = append(reach.others, n)
		}
	}
	if len(reach.others) == 0 {
		return reach, err
	}
	return reach, nil
}

// countValues describes the values of a subject that are not erased yet.
func countValues(ctx context.Context, c *client.Client, subjectID string, scansOlder bool) (string, error) {
	scan, cancel := context.WithTimeout(ctx, maxCountTime)
	defer cancel()
	values, keys, bound, example := 0, make(map[string]bool), "", ""
	var searchedFrom uint64
	o := client.SubjectRecordsOptions{KeysOnly: true, Skipped: skipOlder(scansOlder, &searchedFrom)}
	for e, err := range c.SubjectRecords(scan, client.Subject{ID: subjectID}, o) {
		switch {
		case err != nil && ctx.Err() == nil && (scan.Err() != nil || client.IsCode(err, client.CodeColdUnavailable)):
			bound = "at least "
		case err != nil:
			return "", err
		case !e.Erased:
			values, keys[e.Key], example = values+1, true, e.Key
		}
	}
	if searchedFrom > 0 {
		bound = "at least "
	}
	text := bound + humanize.Count(values, "value", "values")
	if len(keys) > 1 {
		return fmt.Sprintf("%s (under %d keys, such as %s)", text, len(keys), humanize.Key(example)), nil
	} else if len(keys) == 1 {
		return fmt.Sprintf("%s (under the key %s)", text, humanize.Key(example)), nil
	}
	return text, nil
}

// plainArgument matches the names that need no quotes in any shell.
var plainArgument = regexp.MustCompile(`^\w[\w.@/:-]*$`)

// A namesakeReport describes the values under tenants' prefixes that an erasure leaves, because they
// belong to other subjects of the same name.
type namesakeReport struct {
	Subjects   []namesake `json:"subjects"`
	Incomplete string     `json:"incomplete,omitempty"` // the reason
}

type namesake struct {
	client.Namesake
	Command string `json:"command"` // that erases it
}

// findNamesakes returns nil if there are none. An error only makes the report incomplete.
func findNamesakes(ctx context.Context, c *client.Client, subject client.Subject) *namesakeReport {
	found, err := c.FindNamesakes(ctx, subject)
	// A server without tenants rejects the request.
	if err != nil && !client.IsCode(err, client.CodeBadRequest) && !client.IsCode(err, client.CodeSubjectNotFound) {
		found.Incomplete = oneLine(err.Error())
	}
	return newNamesakeReport(&found, subject)
}

// newNamesakeReport returns nil if found is nil or empty.
func newNamesakeReport(found *client.Namesakes, subject client.Subject) *namesakeReport {
	if found == nil || (len(found.Subjects) == 0 && found.Incomplete == "") {
		return nil
	}
	r := &namesakeReport{Subjects: []namesake{}, Incomplete: found.Incomplete}
	for _, n := range found.Subjects {
		command := "scribe erase --id " + n.ID
		if n.Tenant != "" && plainArgument.MatchString(subject.Name) { // A name alone can reach a tenant's subject.
			command = "scribe erase " + subject.Name
		}
		if n.Tenant != "" {
			command += " --tenant " + n.Tenant
		}
		r.Subjects = append(r.Subjects, namesake{n, command})
	}
	return r
}

func (n *namesake) describeOwner() string {
	if n.Tenant == "" {
		return "without a tenant"
	}
	return "in the tenant " + humanize.Line(n.Tenant)
}

// summarize returns the lines that follow the status of the subject with the given id. r may be nil.
func (r *namesakeReport) summarize(id string) (text string) {
	if r == nil {
		return ""
	}
	for _, n := range r.Subjects {
		if n.ID != id {
			text += fmt.Sprintf("\nalso    %s of the same name %s", humanize.Count(n.Count, "value", "values"), n.describeOwner())
		}
	}
	if r.Incomplete != "" {
		text += "\nalso    possibly more of the same name: " + humanize.Line(r.Incomplete)
	}
	return text
}

func (r *namesakeReport) print(p *humanize.Printer) {
	for _, n := range r.Subjects {
		p.Printf("not erased: a subject of the same name %s has %s, such as entry %d, key %s\n",
			n.describeOwner(), humanize.Count(n.Count, "value", "values"), n.Seq, humanize.Key(n.Key))
		p.Printf("  if it is the same person, an admin can erase it with: %s\n", humanize.Line(n.Command))
	}
	if r.Incomplete != "" {
		p.Printf("not checked: the search for other subjects of the same name is incomplete: %s\n", humanize.Line(r.Incomplete))
	}
}

// explainUnknownSubject prints r, which may be nil, and returns the error for an unknown or ambiguous name.
func (pr *printer) explainUnknownSubject(notFound error, r *namesakeReport) error {
	if r == nil {
		return notFound
	}
	p := humanize.Printer{W: pr.stdout}
	if pr.json {
		p.Err = json.NewEncoder(pr.stdout).Encode(map[string]any{"namesakes": r})
	} else {
		r.print(&p)
	}
	if p.Err != nil {
		return p.Err
	} else if len(r.Subjects) == 0 || isAmbiguousName(notFound) {
		return notFound
	}
	return fmt.Errorf("nothing was erased, and another subject of the same name has values: %w", notFound)
}
