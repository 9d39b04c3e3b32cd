package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

func newKeyCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Create, list, rotate and revoke access keys",
		Long: `Key manages access to the ledger. A ledger is open to anyone who can reach it
until its first access key is created, which must have the admin role. From then
on, every request to any node requires an access key, permanently. Keep two
admin keys in separate places: without one, only scribe key recover creates keys.

Roles:
  reader       reads
  writer       reads and writes
  auditor      reads proofs and entries, but not values
  confirmer    runs and confirms audits, but cannot decrypt subjects' values
  backup       takes backups, and lists the erased and held subjects
  expirer      runs scribe tenant expire, and can do nothing else
  monitor      reads metrics and health, and can do nothing else
  maintainer   also reads logs and manages the members, but cannot read data
  operator     does the same, and adds members
  provisioner  creates tenants, and manages those and their access keys
  admin        does all of the above, and manages all access keys
The first three roles can be restricted to key prefixes.

Commands get their access key from --access-key-file FILE, $` + keyFromEnv + `, $` + keyEnv + `
or scribe login.`,
		Example: `  scribe key add alice --role admin --to alice-access.key
  scribe key add orders --role writer --prefix orders/ --expires 90d
  scribe key list`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		newKeyNewCommand(env, out, exit),
		newKeyAddCommand(run, env, out),
		newKeyListCommand(run, out),
		newKeyRotateCommand(run, env, out),
		newKeyRevokeCommand(run, out),
		newKeyRecoverCommand(env, out, exit))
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
		Short: "Generate an admin key file for protecting a new ledger",
		Long: `New generates an access key and writes it to a file that only you can read. It
does not contact a ledger. Pass the file to the nodes in access.admin_key_file
or --admin-key-file, and it becomes their ledger's first access key, with the
name and role admin.`,
		Example: `  scribe key new admin-access.key
  scribe-node --admin-key-file admin-access.key`,
		Args: cobra.ExactArgs(1),
	}
	cmd.RunE = kc.run
	return cmd
}

func (kc *keyNewCmd) run(_ *cobra.Command, args []string) error {
	kc.exit.started = true
	if err := writeSecret(args[0], client.DrawSecret()); err != nil {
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
	to      keyDestination
}

func newKeyAddCommand(run *runner, env *environment, out *printer) *cobra.Command {
	kc := &keyAddCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Create an access key and print it once",
		Long: `Add creates an access key and prints only its secret to standard output. The
secret cannot be shown again, because the ledger stores only its hash. With
--to, the secret is instead written to a file with mode 0600 before the request
is sent, so that it cannot be lost.

The first access key protects the ledger permanently. It must have the admin
role, no prefix and no expiry. It gets a secret even with --certificate.

--tenant sets up a tenant, whose subjects are separate from those of all others.
The role then defaults to writer, and the prefixes to those of scribe tenant
create, or else to TENANT/. A prefix that the tenant lacks is added to it
permanently.

--open-tenants is for a backend that writes for all tenants. It cannot write
before a tenant is created, where closing that tenant would not erase the value.`,
		Example: `  scribe key add alice --role admin --to alice-access.key
  scribe key add orders --role writer --prefix orders/ --prefix invoices/ --expires 90d
  scribe key add shop --tenant shop --append-only --manage-subjects
  scribe key add wallet --role writer --append-only --allow-adds
  scribe key add backend --role writer --append-only --open-tenants
  scribe key add reports --role reader --certificate`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&kc.key.Role, "role", "", "role of the key: "+access.RoleNames)
	cmd.Flags().StringArrayVar(&kc.key.Prefixes, "prefix", nil,
		"restrict access to keys with this `PREFIX` (repeatable; default the whole ledger)")
	addPartialPrefixFlag(cmd, &kc.key.PartialPrefix)
	addTenantFlag(cmd, &kc.key.Tenant, "the `TENANT` that owns the subjects which the access key names")
	cmd.Flags().BoolVar(&kc.key.AppendOnly, "append-only", false, "allow creating keys, but not overwriting or deleting them")
	cmd.Flags().BoolVar(&kc.key.AllowAdds, "allow-adds", false, "with --append-only, also allow adding to balances, and deleting a balance of 0")
	cmd.Flags().BoolVar(&kc.key.ManageSubjects, "manage-subjects", false, "with --tenant, allow listing, holding and erasing its subjects")
	cmd.Flags().BoolVar(&kc.key.OpenTenants, "open-tenants", false,
		"without --tenant, allow writes only under the prefixes of tenants that exist and are not closed")
	cmd.Flags().BoolVar(&kc.key.NeighborProofs, "neighbor-proofs", false,
		"with --prefix, allow the proofs that an archive reader serves, which reveal adjacent keys outside the prefixes")
	cmd.Flags().StringVar(&kc.expires, "expires", "",
		"expiry `TIME`: a duration such as 90d or 12h, or a date such as 2027-01-31 (default never)")
	cmd.Flags().BoolVar(&kc.key.Certificate, "certificate", false,
		"authenticate by a client certificate with the common name NAME instead of a secret")
	cmd.Flags().StringVar(&kc.key.ReservedPrefix, "reserved-prefix", "",
		"for the first access key, the `PREFIX` reserved for the ledger's access keys and audit trail (default "+access.DefaultPrefix+")")
	kc.to.addFlag(cmd)
	return run.withClient(cmd, kc.run)
}

func (kc *keyAddCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	kc.key.Name = args[0]
	if kc.key.Role == "" && kc.key.Tenant == "" {
		return &usageError{"add requires --role: " + access.RoleNames}
	}
	if kc.key.Expires, err = parseExpiry(kc.expires, time.Now()); err != nil {
		return err
	}
	if kc.key.Certificate {
		// The first access key also gets a secret, because the nodes may accept no certificates.
		keys, err := c.Keys(ctx)
		if err != nil {
			return err
		}
		if len(keys) > 0 {
			return kc.addForCertificate(ctx, c)
		}
	}
	return issueKey(kc.out, kc.to, func(secret string) (client.AccessKey, string, error) {
		kc.key.Secret = secret
		made, err := c.AddKey(ctx, kc.key)
		return made, describePermissions(made), err
	})
}

// addForCertificate adds an access key that has no secret.
func (kc *keyAddCmd) addForCertificate(ctx context.Context, c *client.Client) error {
	made, err := c.AddKey(ctx, kc.key)
	if err != nil {
		return err
	}
	return kc.out.printResult(made, "%s: certificates with this common name are accepted as %s", made.Name,
		describePermissions(made))
}

// keyRotateCmd implements scribe key rotate.
type keyRotateCmd struct {
	conn *connector
	env  *environment
	out  *printer

	overlap string
	to      keyDestination
}

func newKeyRotateCommand(run *runner, env *environment, out *printer) *cobra.Command {
	kc := &keyRotateCmd{conn: run.conn, env: env, out: out}
	kc.to.replaces = true
	cmd := &cobra.Command{
		Use:   "rotate NAME",
		Short: "Replace the secret of an access key and print it once",
		Long: `Rotate prints a new secret for the access key, which keeps its name, role and
prefixes. The previous secret stays valid for the overlap period, so that its
users can switch. If the file given with --to holds an admin key, the saved
login and the contexts that use it get the new secret too. An access key that
has expired, or that has only a certificate, cannot be rotated.`,
		Example: `  scribe key rotate orders
  scribe key rotate orders --overlap 0s --to orders-access.key`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&kc.overlap, "overlap", "24h", overlapUsage)
	kc.to.addFlag(cmd)
	return run.withClient(cmd, kc.run)
}

func (kc *keyRotateCmd) run(ctx context.Context, c *client.Client, args []string) error {
	wait, err := parseOverlap(kc.overlap)
	if err != nil {
		return err
	}
	at, err := kc.conn.resolveTarget()
	if err != nil {
		return err
	}
	previous := ""
	if kc.to.file != "" && !reload.IsStream(kc.to.file) {
		previous, _ = client.ReadKey(kc.to.file) // the file need not exist
	}
	return issueKey(kc.out, kc.to, func(secret string) (client.AccessKey, string, error) {
		r, err := c.RotateKey(ctx, args[0], secret, wait)
		// Update the login only if an admin key was rotated. If the user named the wrong key, the
		// login may hold the last copy of an admin key, which must not be overwritten.
		if err == nil && previous != "" && r.Role == string(access.Admin) {
			if err := kc.conn.contexts.replaceKey(at.namedURLs(), previous, secret); err != nil {
				fmt.Fprintf(kc.env.stderr, "scribe: warning: cannot update the saved login: %v; run scribe login again\n", err)
			}
		}
		return r.AccessKey, describePermissions(r.AccessKey) + "; the one before ends " + formatTime(r.PreviousExpires, "now"), err
	})
}

const overlapUsage = "`TIME` for which the previous key stays valid, such as 7d or 12h; 0s ends it immediately"

func parseOverlap(text string) (time.Duration, error) {
	overlap, ok := parseDays(text)
	if !ok || overlap < 0 {
		return 0, &usageError{"--overlap must be a duration such as 7d, 12h or 0s, not " + strconv.Quote(text)}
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
		Use:   "revoke NAME",
		Short: "Revoke an access key immediately",
		Long: `Revoke invalidates an access key and all of its secrets. Every node that is in
contact with the leader rejects it within a second.`,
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
		Short: "List the access keys",
		Long: `List shows the name and permissions of every access key. Secrets are not stored,
so they cannot be shown.`,
		Example: `  scribe key list
  scribe key list --json`,
		Args: cobra.NoArgs,
	}
	return run.withClient(cmd, kc.run)
}

func (kc *keyListCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	list, err := c.ListKeys(ctx)
	if err != nil {
		return err
	}
	keys := list.Keys
	defer kc.out.printNeededRotations(keys)
	if kc.out.json {
		list.Keys = append([]client.AccessKey{}, keys...)
		return kc.out.printResult(list, "")
	}
	if len(keys) == 0 && whoAmI(ctx, c).Role == string(access.Provisioner) {
		return kc.out.printResult(nil, "no keys in the tenants of this provisioner")
	} else if len(keys) == 0 {
		return kc.out.printResult(nil, "no keys: the ledger is open to everyone who reaches it")
	}
	w := tabwriter.NewWriter(kc.out.stdout, 0, 0, 2, ' ', 0)
	hasOptions := slices.ContainsFunc(keys, func(k client.AccessKey) bool { return formatTenantOptions(k) != "" })
	endRow := func(options string) {
		if hasOptions {
			fmt.Fprint(w, "\t", humanize.OrDash(options))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprint(w, "NAME\tROLE\tPREFIXES\tEXPIRES\tCERTIFICATE")
	endRow("OPTIONS")
	for _, k := range keys {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s", humanize.Key(k.Name), humanize.Key(k.Role), formatPrefixes(k),
			formatTime(k.Expires, "never"), yesNo(k.Certificate))
		endRow(formatTenantOptions(k))
	}
	return w.Flush()
}

// printNeededRotations names the access keys whose clients still accept weaker proofs.
func (p *printer) printNeededRotations(keys []client.AccessKey) {
	for _, k := range keys {
		if !k.NeedsRotation {
			continue
		}

		name := humanize.Key(k.Name)
		remedy := "run scribe key rotate " + name
		if k.Certificate && !k.AlsoSecret {
			remedy = "revoke it, and add it again"
		}
		fmt.Fprintf(p.stderr, "note: older clients of %s still accept proofs of inclusion only; %s\n", name, remedy)
	}
}

// formatPrefixes returns the prefixes of k on one line.
func formatPrefixes(k client.AccessKey) string {
	all := make([]string, len(k.Prefixes))
	for i, p := range k.Prefixes {
		all[i] = humanize.Key(p)
	}
	return humanize.OrDash(strings.Join(all, " "))
}

// formatTenantOptions returns the tenant of k and the related options, or "".
func formatTenantOptions(k client.AccessKey) string {
	var options []string
	if k.Tenant != "" {
		options = append(options, "tenant "+humanize.Key(k.Tenant))
	}
	if k.OpenTenants {
		options = append(options, "open tenants only")
	}
	if k.AppendOnly {
		options = append(options, "append-only")
	}
	if k.AllowAdds {
		options = append(options, "allows adds")
	}
	if k.ManageSubjects {
		options = append(options, "manages subjects")
	}
	return strings.Join(options, ", ")
}

// addTenantFlag adds --tenant. It rejects an empty name, which would stand for the whole ledger.
func addTenantFlag(cmd *cobra.Command, name *string, usage string) {
	cmd.Flags().Func("tenant", usage, func(text string) error {
		*name = text
		return access.CheckTenant(text)
	})
}

// describePermissions returns the role, prefixes and expiry of k.
func describePermissions(k client.AccessKey) string {
	text := humanize.Key(k.Role) + " of the whole ledger"
	if len(k.Prefixes) > 0 {
		text = humanize.Key(k.Role) + " of " + formatPrefixes(k)
	}
	if options := formatTenantOptions(k); options != "" {
		text += ", " + options
	}
	if k.NeighborProofs {
		text += ", with neighbor proofs"
	}
	if !k.Expires.IsZero() {
		text += ", until " + formatTime(k.Expires, "")
	}
	return text
}

func formatTime(t time.Time, zero string) string {
	if t.IsZero() {
		return zero
	}
	return t.UTC().Format(time.RFC3339)
}

// parseExpiry parses an expiry, which is either a duration from now or a date.
func parseExpiry(text string, now time.Time) (time.Time, error) {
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
	return time.Time{}, &usageError{"--expires must be a duration such as 90d or 12h, or a date such as 2027-01-31, not " + strconv.Quote(text)}
}

// parseDays parses a duration, and also accepts a number of days such as 7d.
func parseDays(text string) (time.Duration, bool) {
	if number, ok := strings.CutSuffix(text, "d"); ok {
		days, err := strconv.Atoi(number)
		return time.Duration(days) * day, err == nil && days >= 0 && days <= maxDays
	}
	d, err := time.ParseDuration(text)
	return d, err == nil
}
