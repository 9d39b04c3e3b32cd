package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

const tenantExample = `  scribe key add root --role admin --to root-access.key
  scribe tenant create acme --access-key-file root-access.key`

// errTenantReadable ends scribe tenant close if encrypted values remain readable.
var errTenantReadable = errors.New("the tenant is closed, but some of its encrypted values remain readable")

func newTenantCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "tenant",
		Aliases: []string{"tenants"},
		Short:   "Manage tenants, their legal holds and their retention",
		Long: `A tenant owns its key prefixes permanently, and the subjects of the entries under
them. scribe key add --tenant gives it access keys. These commands require the
role admin. A provisioner can create tenants, and list and close its own. An
expirer can only run scribe tenant expire, and a tenant only scribe tenant show.`,
		Example: tenantExample,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	show := &cobra.Command{
		Use:   "show NAME",
		Short: "Show a tenant's prefixes, access keys and retention",
		Long: `Show prints one line of scribe tenant list. An access key of the tenant can run it
too, and sees the retention, but no legal hold and no other access keys.`,
		Example: tenantExample + "\n  scribe tenant show acme --access-key-file root-access.key",
		Args:    cobra.ExactArgs(1),
	}
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the tenants",
		Long:    `List prints each tenant's state, prefixes and access keys, including closed ones.`,
		Example: tenantExample + "\n  scribe tenant list --access-key-file root-access.key",
		Args:    cobra.NoArgs,
	}
	hold := &cobra.Command{
		Use:   "hold NAME",
		Short: "Put a whole tenant under a legal hold",
		Long: `Hold keeps all values of the tenant readable, including those of people who have
not acted yet. It prevents erasure, expiry and the destruction of keys by closing.
Save scribe subject list --json afterwards, so that a replay can restore the hold.`,
		Example: tenantExample + "\n  scribe tenant hold acme --access-key-file root-access.key",
		Args:    cobra.ExactArgs(1),
	}
	release := &cobra.Command{
		Use:   "release NAME",
		Short: "End the legal hold of a tenant",
		Long: `Release ends the tenant's hold, but not the holds of single subjects. The next
scribe tenant expire destroys the keys that have become due in the meantime.`,
		Example: hold.Example + "\n  scribe tenant release acme --access-key-file root-access.key",
		Args:    cobra.ExactArgs(1),
	}
	cmd.AddCommand(
		newTenantCreateCommand(run, out),
		run.withClient(show, func(ctx context.Context, c *client.Client, args []string) error {
			return out.printTenant(c.Tenant(ctx, args[0]))
		}),
		run.withClient(list, func(ctx context.Context, c *client.Client, _ []string) error {
			for t, err := range c.Tenants(ctx) {
				if err := out.printTenant(t, err); err != nil {
					return err
				}
			}
			return nil
		}),
		run.withClient(hold, func(ctx context.Context, c *client.Client, args []string) error {
			return out.printTenant(c.HoldTenant(ctx, args[0]))
		}),
		run.withClient(release, func(ctx context.Context, c *client.Client, args []string) error {
			return out.printTenant(c.ReleaseTenant(ctx, args[0]))
		}),
		newTenantRetentionCommand(run, prompt, out),
		newTenantExpireCommand(run, out),
		newTenantResumeCommand(run, prompt, out),
		newTenantCloseCommand(run, prompt, out))
	return cmd
}

func newTenantCreateCommand(run *runner, out *printer) *cobra.Command {
	var opts client.TenantOptions
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Record a tenant and its prefixes",
		Long: `Create records a tenant. No other tenant can ever have its prefixes. A provisioner
can choose only prefixes that were never written.

The command fails if the name is taken, so that a new customer cannot be given
another customer's tenant. A setup script that can run twice uses --exist-ok.

--months gives the new tenant a retention. Only an admin can change it later, with
scribe tenant retention. Repeating the creation with other months fails.`,
		Example: tenantExample,
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().StringArrayVar(&opts.Prefixes, "prefix", nil, "a `PREFIX` of the tenant's keys (repeatable; default NAME/)")
	addPartialPrefixFlag(cmd, &opts.PartialPrefix)
	cmd.Flags().BoolVar(&opts.IfAbsent, "if-absent", false, "report tenant_exists however the name is taken")
	cmd.Flags().BoolVar(&opts.ExistOK, "exist-ok", false, "succeed if this access key has already created the tenant")
	cmd.MarkFlagsMutuallyExclusive("if-absent", "exist-ok")
	addMonthsFlag(cmd, &opts.Months)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		t, err := c.CreateTenantWithOptions(ctx, args[0], opts)
		if t.Existed && !out.json {
			fmt.Fprintln(out.stderr, "scribe: the tenant already existed")
		}
		return out.printTenant(t, err)
	})
}

// printTenant prints t, unless it returns err.
func (pr *printer) printTenant(t client.Tenant, err error) error {
	if err != nil {
		return err
	}
	state, prefixes := "open", make([]string, len(t.Prefixes))
	if t.Closed {
		state = "closed"
	}
	for i, p := range t.Prefixes {
		prefixes[i] = humanize.Key(p)
	}
	text := fmt.Sprintf("%s  %s  prefixes %s", humanize.Line(t.Name), state, strings.Join(prefixes, " "))
	if len(t.Keys) > 0 {
		text += "  access keys " + humanize.Line(strings.Join(t.Keys, " "))
	}
	if t.Hold {
		text += "  legal hold"
	}
	if t.Retention != nil {
		text += "  " + describeRetention(t.Retention)
	}
	return pr.printResult(t, "%s", text)
}

func newTenantCloseCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	var yes bool
	var opts client.CloseTenantOptions
	cmd := &cobra.Command{
		Use:   "close NAME",
		Short: "Revoke a tenant's access keys and erase its subjects",
		Long: `Close revokes the tenant's access keys, rejects further puts under its prefixes,
and permanently erases its subjects. It reports what remains readable, and fails
if that includes a subject, such as one under a legal hold. It also fails if a key
that has had a subject has versions without one, unless you pass --accept-plaintext.
It is safe to run again. A backup keeps the subjects' keys until the next scribe
backup to its location.`,
		Example: tenantExample + "\n  scribe tenant close acme --yes --access-key-file root-access.key",
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&opts.AcceptPlaintext, "accept-plaintext", false, "succeed even if the subjects' keys have versions in plaintext")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		t, err := c.Tenant(ctx, args[0])
		if err != nil {
			return err
		}
		if err := prompt.confirmChange(yes, fmt.Sprintf("revokes %s of the tenant %s, and permanently erases its subjects",
			humanize.Count(len(t.Keys), "access key", "access keys"), humanize.Line(t.Name))); err != nil {
			return err
		}

		opts.Progress = func(erased int) {
			out.status.describeWith(func(context.Context) string { return "erased " + humanize.Count(erased, "subject", "subjects") })
		}
		r, closingErr := c.CloseTenantWithOptions(ctx, t.Name, opts)
		if closingErr != nil && !leavesPlaintext(closingErr) {
			return fmt.Errorf("%w; it is safe to run the command again", closingErr)
		}

		if err := out.printResult(r, "%s", describeClosure(r)); err != nil {
			return err
		}
		if r.Remains != nil && !out.json {
			// Scripts read the lines on standard output, which therefore stay as they were released.
			fmt.Fprintln(out.stderr, "scribe: "+humanize.Line(r.Remains.Summary))
		}
		if !r.Complete {
			return errTenantReadable
		}
		return closingErr
	})
}

func describeClosure(r client.TenantClosure) string {
	lines := []string{"closed; erased " + humanize.Count(r.Erased, "subject", "subjects")}
	if r.Pending > 0 {
		lines[0] += fmt.Sprintf(", of which %d await the destruction of their keys", r.Pending)
	}
	if r.TenantHold {
		lines = append(lines, "not erased: "+humanize.Count(len(r.Held), "subject", "subjects")+
			", because the tenant is under a legal hold; close it again after scribe tenant release")
	} else {
		for _, id := range r.Held {
			lines = append(lines, "not erased: subject "+humanize.Line(id)+" is under a legal hold")
		}
	}
	for _, id := range r.OtherSubjects {
		lines = append(lines, "not erased: subject "+humanize.Line(id)+" is not the tenant's, and may have others' values too; see scribe subject records --id")
	}
	if r.Unencrypted > 0 {
		lines = append(lines, "not erased: "+humanize.Count(int(r.Unencrypted), "version", "versions")+" without a subject")
	}
	if r.Plaintext.Count > 0 {
		lines = append(lines, "not erased: "+humanize.Count(r.Plaintext.Count, "version", "versions")+" in plaintext, under keys that have had a subject")
	}
	for _, version := range r.Plaintext.Examples {
		lines = append(lines, fmt.Sprintf("  entry %d, key %s", version.Seq, humanize.Key(version.Key)))
	}
	if r.Plaintext.Incomplete != "" {
		lines = append(lines, "not checked: the search for plaintext versions is incomplete: "+oneLine(r.Plaintext.Incomplete))
	}
	return strings.Join(lines, "\n")
}
