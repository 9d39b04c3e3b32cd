package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

const (
	day = 24 * time.Hour
	// maxDays is longer than any reasonable lifetime, and still fits in a time.Duration.
	maxDays = 36_500
)

// certFlags holds the flags that all certs subcommands share.
type certFlags struct {
	dir       string
	days      int
	overwrite bool
}

func (i *certFlags) parseLifetime() (time.Duration, error) {
	if i.days < 1 || i.days > maxDays {
		return 0, &usageError{fmt.Sprintf("--days must be an integer from 1 to %d", maxDays)}
	}
	return time.Duration(i.days) * day, nil
}

func newCertsCommand(out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certs",
		Short: "Create a private CA and TLS certificates for nodes and clients",
		Long: `Certs creates a private CA and issues TLS certificates from it, for ledgers that
have no other CA. All files are written to one directory with mode 0600.
NAME.pem is a certificate, and NAME-key.pem is its private key. Distribute
ca.pem to all nodes and clients. ca-key.pem can issue new certificates, so do
not copy it to any node.`,
		Example: `  scribe certs ca
  scribe certs node node1 10.0.0.1 ledger1.example.com
  scribe certs client orders`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCertsCACommand(out, exit),
		newCertsIssueCommand(out, exit, certs.Node, "node NAME HOST...", "Issue a certificate for a node", certs.NodeDays,
			`Node issues a certificate for a node that clients reach at each HOST. A HOST is
a name, a wildcard such as *.example.com, or an IP address. List every host that
appears in a URL, and add 127.0.0.1 or localhost for commands that run on the
node itself.

For TLS between members, identify the node with --ledger and --node-id, and
include the host of its Raft address. --overwrite keeps that identity.`,
			`  scribe certs node node1 10.0.0.1 ledger1.example.com localhost 127.0.0.1
  scribe certs node node1 10.0.0.1 --ledger payments --node-id 1`, cobra.MinimumNArgs(2)),
		newCertsIssueCommand(out, exit, certs.Client, "client NAME", "Issue a certificate for a client application", 365,
			`Client issues a client certificate for nodes that set tls.client_ca_file.`,
			`  scribe certs client orders`, cobra.ExactArgs(1)),
		newCertsIssueCommand(out, exit, certs.Operator, "operator NAME", "Issue a certificate for an operator", 90,
			`Operator issues a client certificate for nodes that set tls.client_ca_file. It
is marked as an operator's certificate and has a shorter lifetime, but grants
the same access as any client certificate.`,
			`  scribe certs operator alice`, cobra.ExactArgs(1)))
	return cmd
}

func (i *certFlags) addFlags(cmd *cobra.Command, days int) {
	cmd.Flags().StringVar(&i.dir, "dir", "certs", "`DIRECTORY` that holds the CA and receives all files")
	cmd.Flags().IntVar(&i.days, "days", days, "number of days for which the certificate is valid")
	cmd.Flags().BoolVar(&i.overwrite, "overwrite", false, "replace existing files")
}

// certsCACmd implements scribe certs ca.
type certsCACmd struct {
	out  *printer
	exit *exitPolicy

	flags certFlags
	name  string
}

func newCertsCACommand(out *printer, exit *exitPolicy) *cobra.Command {
	cc := &certsCACmd{out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Create a private CA",
		Long: `Ca creates a private CA. Anyone who has its private key, ca-key.pem, can issue
certificates that nodes and clients trust, so keep that file private. If you
replace the CA, you must reissue every certificate.`,
		Example: `  scribe certs ca
  scribe certs ca --dir /root/ledger-ca --name 'Example Ltd, ledgers'`,
		Args: cobra.NoArgs,
	}
	cc.flags.addFlags(cmd, certs.AuthorityDays)
	cmd.Flags().StringVar(&cc.name, "name", "Scribe Ledger CA", "name of the CA in certificates")
	cmd.RunE = cc.run
	return cmd
}

func (cc *certsCACmd) run(*cobra.Command, []string) error {
	lifetime, err := cc.flags.parseLifetime()
	if err != nil {
		return err
	}
	cc.exit.started = true
	expires, err := certs.NewAuthority(cc.flags.dir, cc.name, lifetime, time.Now(), cc.flags.overwrite)
	return cc.out.printCertificate(cc.flags.dir, "ca", expires, err)
}

// certsIssueCmd implements scribe certs node, certs client and certs operator.
type certsIssueCmd struct {
	out  *printer
	exit *exitPolicy

	flags  certFlags
	member certs.Member
	role   certs.Role
}

// newCertsIssueCommand returns the command that issues certificates for role.
func newCertsIssueCommand(out *printer, exit *exitPolicy, role certs.Role, use, short string, days int, long,
	example string, args cobra.PositionalArgs) *cobra.Command {
	cc := &certsIssueCmd{out: out, exit: exit}
	cmd := &cobra.Command{Use: use, Short: short, Long: long, Example: example, Args: args}
	cc.flags.addFlags(cmd, days)
	cc.role = role
	if role == certs.Node {
		cmd.Flags().StringVar(&cc.member.Ledger, "ledger", "",
			"`NAME` of the ledger, the same on all members, for TLS between members")
		cmd.Flags().Uint64Var(&cc.member.ID, "node-id", 0, "ID of the node, for TLS between members")
	}
	cmd.RunE = cc.run
	return cmd
}

func (cc *certsIssueCmd) run(_ *cobra.Command, args []string) error {
	lifetime, err := cc.flags.parseLifetime()
	if err != nil {
		return err
	}
	if (cc.member.Ledger == "") != (cc.member.ID == 0) {
		return &usageError{"--ledger and --node-id must be given together"}
	}
	if cc.member.ID != 0 {
		args = append(args, cc.member.String())
	}
	cc.exit.started = true
	now := time.Now()
	ca, err := certs.OpenAuthority(cc.flags.dir, now)
	if err != nil {
		return err
	}
	expires, err := ca.Issue(cc.role, args[0], args[1:], lifetime, now, cc.flags.overwrite)
	return cc.out.printCertificate(cc.flags.dir, args[0], expires, err)
}

// printCertificate prints the files and expiry of a new certificate, or returns err if it is not
// nil.
func (pr *printer) printCertificate(dir, name string, expires time.Time, err error) error {
	if err != nil {
		return err
	}
	made := struct {
		Cert    string `json:"cert_file"`
		Key     string `json:"key_file"`
		Expires string `json:"expires"`
	}{filepath.Join(dir, name+".pem"), filepath.Join(dir, name+"-key.pem"), expires.UTC().Format(time.RFC3339)}
	if pr.json {
		return json.NewEncoder(pr.stdout).Encode(made)
	}
	_, err = fmt.Fprintf(pr.stdout, "%s and %s, valid until %s\n", humanize.Key(made.Cert), humanize.Key(made.Key), made.Expires)
	return err
}
