package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

const retentionExample = tenantExample + "\n  scribe tenant retention acme --months 13 --access-key-file root-access.key"

func newTenantRetentionCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	var months int
	var yes bool
	cmd := &cobra.Command{
		Use:   "retention NAME --months N",
		Short: "Set how long a tenant's values stay readable",
		Long: `Retention makes the tenant's values that have a subject expire after N months,
including the current versions of keys. Existing values age from now. Nothing
expires unless scribe tenant expire runs daily. It requires the admin role.

A longer retention applies immediately, and --months 0 removes the retention. A
shorter one needs confirmation, and takes effect after seven days. To cancel it,
set the former number again.`,
		Example: retentionExample,
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("months") {
				return errors.New("give the number of months with --months, or --months 0 to keep the values forever")
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
	}
	addMonthsFlag(cmd, &months)
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation of a shorter retention")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		t, err := c.SetRetention(ctx, args[0], months)
		if !client.IsCode(err, client.CodeConfirmationRequired) {
			return out.printTenant(t, err)
		}
		change := fmt.Sprintf("shortens the retention of the tenant %s to %s; in seven days, older values become permanently unreadable",
			humanize.Line(args[0]), describeMonths(months))
		if err := prompt.confirmChange(yes, change); err != nil {
			return err
		}
		return out.printTenant(c.ShortenRetention(ctx, args[0], months))
	})
}

// addMonthsFlag adds --months. The standard integer flag would read 013 as an octal 11.
func addMonthsFlag(cmd *cobra.Command, months *int) {
	cmd.Flags().Func("months", "keep values readable for `N` months, or forever if N is 0", func(text string) (err error) {
		*months, err = strconv.Atoi(text)
		if err != nil || *months < 0 {
			return errors.New("expected a whole number of months, such as 13")
		}
		return nil
	})
}

func describeMonths(months int) string { return humanize.Count(months, "month", "months") }

func describeRetention(r *client.Retention) string {
	parts := []string{"retention " + describeMonths(r.Months)}
	if r.NextMonths > 0 {
		parts = append(parts, describeMonths(r.NextMonths)+" from "+r.NextAt.Format(time.RFC3339))
	}
	if !r.ExpiredBefore.IsZero() {
		parts = append(parts, "expired before "+r.ExpiredBefore.Format(time.DateOnly))
	}
	if r.Paused {
		parts = append(parts, "paused")
	}
	if r.Overdue {
		parts = append(parts, "overdue")
	}
	if r.Late {
		parts = append(parts, "late")
	}
	return strings.Join(parts, ", ")
}

func newTenantExpireCommand(run *runner, out *printer) *cobra.Command {
	var all bool
	var opts client.ExpiryOptions
	cmd := &cobra.Command{
		Use:   "expire NAME | --all",
		Short: "Make the values whose retention has ended unreadable",
		Long: `Expire destroys the encryption keys of the values whose retention has ended,
except under a legal hold. Run it daily, with the role expirer or admin. It asks
for no confirmation, and is safe to interrupt and to run again.

Expiry is not deletion. The entries' keys, values without a subject and index
fields in clear remain readable, and no space is freed. A backup keeps the
encryption keys until the next scribe backup to its location.

--dry-run reads all entries of a tenant, which need not have a retention yet. It
counts the values that would expire, the current versions among them, and the
values that would remain.`,
		Example: retentionExample + "\n  scribe tenant expire acme --dry-run --access-key-file root-access.key" +
			"\n  scribe tenant expire --all --access-key-file root-access.key",
		Args: func(_ *cobra.Command, args []string) error {
			hasName := len(args) == 1 && args[0] != ""
			if (all && len(args) == 0) || (!all && hasName) {
				return nil
			}
			return errors.New("give either the name of one tenant, or --all")
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "cover all tenants that have a retention")
	cmd.Flags().BoolVar(&opts.DryRun, "dry-run", false, "count the values, and change nothing")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if !all {
			opts.Tenant = args[0]
		}
		if !opts.DryRun {
			opts.Progress = func(expired int) {
				out.status.describeWith(func(context.Context) string { return describeExpired(expired) })
			}
		}
		result, err := c.Expire(ctx, opts)
		if err != nil && len(result.Tenants) == 0 {
			return err
		}
		printErr := out.printResult(result, "%s", describeExpiry(result))
		if err != nil {
			return fmt.Errorf("the run is incomplete: %w; it is safe to run the command again", err)
		}
		return printErr
	})
}

func describeExpired(subjects int) string {
	if subjects == 0 {
		return "expired nothing"
	}
	return "expired the older values of " + humanize.Count(subjects, "subject", "subjects")
}

func describeExpiry(result client.Expiry) string {
	if len(result.Tenants) == 0 {
		return "no tenant has a retention"
	}
	var lines []string
	for _, t := range result.Tenants {
		lines = append(lines, strings.Join(describeTenantExpiry(t), "\n  "))
	}
	if result.DelayDays > 0 {
		lines = append(lines, "delayed: some values expire "+humanize.Count(result.DelayDays, "day", "days")+
			" late, because a period was closed late, as after missed runs, a jump of the clock or a restore")
	}
	if result.Blocked != "" {
		lines = append(lines, "blocked: "+humanize.Line(result.Blocked))
	}
	return strings.Join(lines, "\n")
}

// describeTenantExpiry returns a heading, and the lines under it.
func describeTenantExpiry(t client.TenantExpiry) []string {
	heading := humanize.Line(t.Tenant) + " (" + describeMonths(t.Months) + "): "
	if t.Months == 0 {
		heading = humanize.Line(t.Tenant) + " (no retention): "
	}
	lines := []string{heading + describeExpired(t.Expired)}
	if p := t.Preview; p != nil {
		lines = []string{
			heading + "dry run",
			"would expire now: " + describeValueCount(p.DueValues, p.DueCurrent),
			"would expire later: " + describeValueCount(p.LaterValues, p.LaterCurrent),
		}
	}
	if t.LateDays > 0 {
		lines = append(lines, "late: some values are readable "+humanize.Count(t.LateDays, "day", "days")+
			" past their date, because a period was closed late")
	}
	if t.TenantHold {
		lines = append(lines, "not expired: the tenant is under a legal hold")
	}
	for _, id := range t.Held {
		lines = append(lines, "not expired: subject "+humanize.Line(id)+" is under a legal hold")
	}
	for _, id := range t.OtherSubjects {
		lines = append(lines, "not expired: subject "+humanize.Line(id)+" is not the tenant's, or its key is missing; see scribe subject records --id")
	}
	if t.Unencrypted > 0 || t.Preview != nil {
		lines = append(lines, "not expired: "+humanize.Count(int(t.Unencrypted), "value", "values")+" without a subject")
	}
	if t.Remains != nil {
		lines = append(lines, humanize.Line(t.Remains.Summary))
	}
	return lines
}

func describeValueCount(values, current uint64) string {
	return humanize.Count(int(values), "value", "values") + ", including " + humanize.Count(int(current), "current version", "current versions")
}

func newTenantResumeCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "resume-expiry",
		Short: "Let values expire again after a restore, a recovery or a failover",
		Long: `After a restore, a recovery or a failover, expiry is paused, because the ledger
may have lost its latest legal holds and retentions. Repeat the holds with scribe
erase --replay, check the months with scribe tenant list, and then run this
command. It requires the admin role. scribe store take can pause expiry too.`,
		Example: retentionExample + "\n  scribe tenant resume-expiry --yes --access-key-file root-access.key",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		const change = "lets values expire under the holds and retentions that the ledger has now, which you must have checked"
		if err := prompt.confirmChange(yes, change); err != nil {
			return err
		}
		if err := c.ResumeExpiry(ctx); err != nil {
			return err
		}
		return out.printResult(map[string]bool{"paused": false}, "expiry is no longer paused")
	})
}
