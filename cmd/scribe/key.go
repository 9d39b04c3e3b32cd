package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

func newKeyCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Make, list, rotate and revoke the keys of the ledger",
		Long: `Key changes who may use the ledger. A ledger is open to everyone who reaches it until its first key is made, one with the role
admin. From then on every request takes a key, on all nodes, and for good. Keep two admin keys in different places: without one nobody makes
keys any more.

Roles: a reader reads, a writer writes too, an auditor sees proofs and entries without their values; all three below their prefixes. An
operator sees metrics and changes the members, and sees no data. An admin does all of that and makes keys.

A command shows its key by --key-from FILE, $` + keyFromEnv + `, $` + keyEnv + ` or scribe login.`,
		Example: `  scribe key add alice --role admin --to alice.key
  scribe key add orders --role writer --prefix orders/ --expires 90d
  scribe key list`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newKeyNewCommand(env, out, exit), newKeyAddCommand(run, env, out), newKeyListCommand(run, out), newKeyRotateCommand(run, env, out), newKeyRevokeCommand(run, out))
	return cmd
}

// keyNewCmd implements scribe key new.
type keyNewCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy
}

func newKeyNewCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	kc := &keyNewCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "new FILE",
		Short: "Write a key to a file, for nodes that protect their ledger with it",
		Long: `New makes up a key and writes it to a file that only you can read. No ledger is asked, and none knows it yet: name the file in
access.admin_key_file of the nodes, or --admin-key-file, and it becomes the first key of their ledger, with the name and the role admin.`,
		Example: `  scribe key new admin.key
  scribe-node --admin-key-file admin.key`,
		Args: cobra.ExactArgs(1),
	}
	cmd.RunE = kc.run
	return cmd
}

func (kc *keyNewCmd) run(_ *cobra.Command, args []string) error {
	kc.exit.started = true
	if err := isFree(args[0]); err != nil {
		return err
	}
	if err := kc.env.writeSecret(args[0], client.DrawSecret()); err != nil {
		return err
	}
	return kc.out.printResult(struct {
		File string `json:"key_file"`
	}{args[0]}, "the key is in %s", humanize.Key(args[0]))
}

// keyAddCmd implements scribe key add.
type keyAddCmd struct {
	env *environment
	out *printer

	key     client.NewAccessKey
	expires string
	to      destination
}

func newKeyAddCommand(run *runner, env *environment, out *printer) *cobra.Command {
	kc := &keyAddCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Make a key, and print it once",
		Long: `Add makes a key and prints it, on standard output alone. It is shown this once: the ledger keeps only its hash. With --to it goes
to a file of mode 0600 instead, before the ledger is asked, so that it cannot be lost.

The first key of a ledger protects it, for good. It has the role admin, no prefix and no end.`,
		Example: `  scribe key add alice --role admin --to alice.key
  scribe key add orders --role writer --prefix orders/ --prefix invoices/ --expires 90d
  scribe key add reports --role reader --certificate`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&kc.key.Role, "role", "", "what it is for: reader, writer, auditor, operator or admin")
	cmd.Flags().StringArrayVar(&kc.key.Prefixes, "prefix", nil, "only what lies below this `PREFIX`; may be repeated (default the whole ledger)")
	cmd.Flags().StringVar(&kc.expires, "expires", "", "when it ends: after `TIME`, such as 90d or 12h, or on a day, such as 2027-01-31 (default never)")
	cmd.Flags().BoolVar(&kc.key.Certificate, "certificate", false, "there is no key to show: a client certificate with the common name NAME stands for it")
	cmd.Flags().StringVar(&kc.key.ReservedPrefix, "reserved-prefix", "",
		"of the first key: the `PREFIX` below which only the ledger itself writes, its keys and audit trail (default "+access.DefaultPrefix+")")
	kc.to.flag(cmd)
	return run.withClient(cmd, kc.run)
}

func (kc *keyAddCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	kc.key.Name = args[0]
	if kc.key.Role == "" {
		return &usageError{"add needs --role: reader, writer, auditor, operator or admin"}
	}
	if kc.key.Expires, err = endOf(kc.expires, time.Now()); err != nil {
		return err
	}
	if kc.key.Certificate {
		made, err := c.AddKey(ctx, kc.key)
		if err != nil {
			return err
		}
		return kc.out.printResult(made, "%s: certificates with this common name are let in as %s", made.Name, rights(made))
	}
	return issueKey(kc.env, kc.out, kc.to, func(secret string) (client.AccessKey, string, error) {
		kc.key.Secret = secret
		made, err := c.AddKey(ctx, kc.key)
		return made, rights(made), err
	})
}

// keyRotateCmd implements scribe key rotate.
type keyRotateCmd struct {
	env *environment
	out *printer

	overlap string
	to      destination
}

func newKeyRotateCommand(run *runner, env *environment, out *printer) *cobra.Command {
	kc := &keyRotateCmd{env: env, out: out}
	kc.to.replaces = true
	cmd := &cobra.Command{
		Use:   "rotate NAME",
		Short: "Give a key a new secret, and print it once",
		Long: `Rotate prints a new key of the same name, role and prefixes. The one before it goes on for the overlap, in which its users change to
the new one.`,
		Example: `  scribe key rotate orders
  scribe key rotate orders --overlap 0s --to orders.key`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&kc.overlap, "overlap", "24h", overlapUsage)
	kc.to.flag(cmd)
	return run.withClient(cmd, kc.run)
}

func (kc *keyRotateCmd) run(ctx context.Context, c *client.Client, args []string) error {
	wait, err := parseOverlap(kc.overlap)
	if err != nil {
		return err
	}
	return issueKey(kc.env, kc.out, kc.to, func(secret string) (client.AccessKey, string, error) {
		r, err := c.RotateKey(ctx, args[0], secret, wait)
		return r.AccessKey, rights(r.AccessKey) + "; the one before ends " + when(r.PreviousExpires, "now"), err
	})
}

const overlapUsage = "how long the key before it goes on: a `TIME` such as 7d or 12h; 0s ends it at once"

func parseOverlap(text string) (time.Duration, error) {
	overlap, ok := parseDays(text)
	if !ok || overlap < 0 {
		return 0, &usageError{"--overlap takes a time such as 7d, 12h or 0s, not " + strconv.Quote(text)}
	}
	return overlap, nil
}

// keyRevokeCmd implements scribe key revoke.
type keyRevokeCmd struct {
	out *printer
}

func newKeyRevokeCommand(run *runner, out *printer) *cobra.Command {
	kc := &keyRevokeCmd{out: out}
	cmd := &cobra.Command{
		Use:     "revoke NAME",
		Short:   "End a key at once",
		Long:    `Revoke ends a key, with all secrets that it has. Every node that hears the leader refuses it within a second.`,
		Example: `  scribe key revoke orders`,
		Args:    cobra.ExactArgs(1),
	}
	return run.withClient(cmd, kc.run)
}

func (kc *keyRevokeCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if err := c.RevokeKey(ctx, args[0]); err != nil {
		return err
	}
	return kc.out.printResult(struct {
		Revoked string `json:"revoked"`
	}{args[0]}, "%s: revoked", humanize.Key(args[0]))
}

// keyListCmd implements scribe key list.
type keyListCmd struct {
	out *printer
}

func newKeyListCommand(run *runner, out *printer) *cobra.Command {
	kc := &keyListCmd{out: out}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the keys of the ledger",
		Long:  `List shows the names of all keys and what they are for. What opens the ledger is not kept, and so not shown.`,
		Example: `  scribe key list
  scribe key list --json`,
		Args: cobra.NoArgs,
	}
	return run.withClient(cmd, kc.run)
}

func (kc *keyListCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	keys, err := c.Keys(ctx)
	if err != nil {
		return err
	}
	if kc.out.json {
		return kc.out.printResult(struct {
			Keys []client.AccessKey `json:"keys"`
		}{append([]client.AccessKey{}, keys...)}, "")
	}
	if len(keys) == 0 {
		return kc.out.printResult(nil, "no keys: the ledger is open to everyone who reaches it")
	}
	w := tabwriter.NewWriter(kc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NAME\tROLE\tPREFIXES\tEXPIRES\tCERTIFICATE")
	for _, k := range keys {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", humanize.Key(k.Name), humanize.Key(k.Role), prefixes(k), when(k.Expires, "never"), yesNo(k.Certificate))
	}
	return w.Flush()
}

// prefixes are those of a key, on one line.
func prefixes(k client.AccessKey) string {
	all := make([]string, len(k.Prefixes))
	for i, p := range k.Prefixes {
		all[i] = humanize.Key(p)
	}
	return humanize.OrDash(strings.Join(all, " "))
}

// rights says what a key is for.
func rights(k client.AccessKey) string {
	text := humanize.Key(k.Role) + " of the whole ledger"
	if len(k.Prefixes) > 0 {
		text = humanize.Key(k.Role) + " of " + prefixes(k)
	}
	if !k.Expires.IsZero() {
		text += ", until " + when(k.Expires, "")
	}
	return text
}

func when(t time.Time, zero string) string {
	if t.IsZero() {
		return zero
	}
	return t.UTC().Format(time.RFC3339)
}

// endOf is when a key ends: after a time, or on a day.
func endOf(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if d, ok := parseDays(text); ok && d > 0 {
		return now.Add(d).UTC().Truncate(time.Second), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC(), nil
		}
	}
	return time.Time{}, &usageError{"--expires takes a time such as 90d or 12h, or a day such as 2027-01-31, not " + strconv.Quote(text)}
}

// parseDays reads a duration that may be in days.
func parseDays(text string) (time.Duration, bool) {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		days, err := strconv.Atoi(number)
		return time.Duration(days) * day, err == nil && days >= 0 && days <= maxDays
	}
	d, err := time.ParseDuration(text)
	return d, err == nil
}
