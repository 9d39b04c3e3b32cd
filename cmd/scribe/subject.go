package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// subjectExample starts the examples of commands that need a subject.
const subjectExample = "  scribe put customers/7/address '12 Main St' --subject customer-7\n"

func newSubjectCommand(run *runner, env *environment, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "subject",
		Aliases: []string{"subjects"},
		Short:   "Manage subjects, legal holds and the key store",
		Long: `A subject is a person whose values can be erased. A write with --subject is
encrypted under that subject's key, and scribe erase destroys the key. The keys
are in a key store, and scribe backup copies them. A protected ledger
requires the admin role, or --manage-subjects for a tenant's own subjects.`,
		Example: subjectExample + "  scribe subject show customer-7",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		newSubjectAction(run, out, (*client.Client).DescribeSubject, &cobra.Command{
			Use:   "show SUBJECT",
			Short: "Show the id and the status of a subject",
			Long: `Show prints the id by which the ledger knows SUBJECT, its erasures and its legal
hold. Pass the id to --subject-id of range, entries or export to see its values.`}),
		newSubjectAction(run, out, (*client.Client).Hold, &cobra.Command{
			Use:   "hold SUBJECT",
			Short: "Place a legal hold, which prevents erasure",
			Long:  `Hold records a legal hold on SUBJECT. scribe erase fails until it is released.`}),
		newSubjectAction(run, out, (*client.Client).Release, &cobra.Command{
			Use:   "release SUBJECT",
			Short: "Release a legal hold",
			Long:  `Release ends the legal hold on SUBJECT. It does not erase anything.`}),
		newSubjectListCommand(run, env, out), newSubjectPlaintextCommand(run, out), newSubjectRecordsCommand(run, env, out, exit),
		newSubjectReceiptCommand(run, env, out, exit),
		newKeyStoreBackupCommand(run, out), newKeyStoreRestoreCommand(run, env, out), newRotateMasterCommand(run, out),
		newRecordLossCommand(run, prompt, out))
	return cmd
}

// subjectFlags interprets a SUBJECT argument.
type subjectFlags struct {
	isID   bool
	tenant string
}

func (f *subjectFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.isID, "id", false, "SUBJECT is the id that lists show, and not the name")
	addTenantFlag(cmd, &f.tenant, "the `TENANT` that owns SUBJECT (default that of the access key)")
}

func (f *subjectFlags) checkArgs(cmd *cobra.Command, args []string) (err error) {
	switch err = cobra.ExactArgs(1)(cmd, args); {
	case err != nil:
	case f.isID:
		_, err = erasure.ParseSubjectID(args[0])
	case args[0] == "":
		err = &usageError{"SUBJECT is empty"}
	default:
		err = erasure.CheckName(args[0])
	}
	return err
}

func (f *subjectFlags) parse(arg string) client.Subject {
	if f.isID {
		return client.Subject{ID: arg, Tenant: f.tenant}
	}
	return client.Subject{Name: arg, Tenant: f.tenant}
}

// addSubjectFlag adds the --subject flag of a write. It rejects an empty name, such as an unset
// shell variable, which would store a value that cannot be erased.
func addSubjectFlag(cmd *cobra.Command, name *string, usage string) {
	cmd.Flags().Func("subject", usage, func(text string) error {
		*name = text
		return erasure.CheckName(text)
	})
}

// newSubjectAction completes a command that applies act to one subject and prints its status.
func newSubjectAction(run *runner, out *printer,
	act func(*client.Client, context.Context, client.Subject) (client.SubjectStatus, error), cmd *cobra.Command) *cobra.Command {
	var subject subjectFlags
	subject.addFlags(cmd)
	cmd.Args, cmd.Example = subject.checkArgs, subjectExample+"  scribe subject "+cmd.Name()+" customer-7"
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s, err := act(c, ctx, subject.parse(args[0]))
		if err != nil {
			return err
		}
		text := fmt.Sprintf("id      %s\nerased  %s\nhold    %s", humanize.Line(s.ID), describeErasure(s), describeHold(s))
		if cmd.Name() != "show" {
			return out.printResult(s, "%s", text)
		}
		text += fmt.Sprintf("\nkeys    %d live", s.LiveKeys)
		if s.Tenant != "" {
			text += "\ntenant  " + humanize.Line(s.Tenant)
		}
		var others *namesakeReport
		if !subject.isID {
			others = findNamesakes(ctx, c, subject.parse(args[0]))
		}
		return out.printResult(struct {
			client.SubjectStatus
			LiveKeys  int             `json:"live_keys"`
			Namesakes *namesakeReport `json:"namesakes,omitempty"`
		}{s, s.LiveKeys, others}, "%s%s", text, others.summarize(s.ID))
	})
}

// describeErasure states whether the subject was erased, and how far its values have expired.
func describeErasure(s client.SubjectStatus) string {
	text := fmt.Sprintf("through generation %d", s.ErasedThrough)
	switch {
	case s.ErasedThrough == 0:
		return "never"
	case s.WasErased:
		text = "earlier; values have since expired " + text
	case s.Expired:
		text = "never; older values have expired " + text
	}
	switch {
	case s.PendingReason != "":
		return text + "; " + describePending(s.PendingReason, s.DestroyAt)
	case s.DestroyedThrough < s.ErasedThrough:
		return text + ", but the keys are not destroyed yet"
	}
	return text
}

func describeHold(s client.SubjectStatus) string {
	switch {
	case s.TenantHold:
		return "yes, on the whole tenant"
	case s.Hold:
		return "yes"
	}
	return "no"
}

func newSubjectReceiptCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	var subject subjectFlags
	var trust trustFlags
	cmd := &cobra.Command{
		Use:   "receipt SUBJECT",
		Short: "Fetch the receipt of an earlier erasure",
		Long: `Receipt fetches and checks the receipt for the newest erasure or expiry of SUBJECT.
Unlike the receipt of scribe erase, it has only the subject's id. With --id, any
role that can fetch proofs may run it.

An expiry leaves newer values readable, and a pending erasure has not destroyed the
keys yet. The command prints such a receipt, saves nothing and fails, unless you
pass --require-erasure=false.`,
		Example: subjectExample + "  scribe erase customer-7 --yes\n  scribe subject receipt customer-7 --output receipt.json",
		Args:    subject.checkArgs,
	}
	subject.addFlags(cmd)
	trust.addFlags(cmd)
	output := cmd.Flags().StringP("output", "o", "", "write the receipt to `FILE`")
	requiresErasure := cmd.Flags().Bool("require-erasure", true, "fail if the receipt is for an expiry or a pending erasure")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		status, err := client.SubjectStatus{ID: args[0]}, trust.apply(env, exit, c)
		if err != nil {
			return err
		}
		if !subject.isID {
			status, err = c.DescribeSubject(ctx, subject.parse(args[0]))
			if err != nil {
				return err
			}
		}
		r, err := acceptAnyReceipt(c.ErasureReceipt(ctx, status.ID))
		if err != nil {
			return err
		}

		shortfall := checkErased(r, *requiresErasure)
		if shortfall == nil {
			if err := out.saveReceipt(r, *output); err != nil {
				return err
			}
		}
		if err := out.printErasure(r, len(c.Verifiers()) > 0, nameReceipt(r), nil, nil); err != nil {
			return err
		}
		return shortfall
	})
}
