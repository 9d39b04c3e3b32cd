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
	// maxDays is more than any certificate should last, and little enough to count in nanoseconds.
	maxDays = 36_500
)

// issuing are the flags that all commands of certs have.
type issuing struct {
	dir       string
	days      int
	overwrite bool
}

func (i *issuing) lifetime() (time.Duration, error) {
	if i.days < 1 || i.days > maxDays {
		return 0, &usageError{fmt.Sprintf("--days takes a whole number from 1 to %d", maxDays)}
	}
	return time.Duration(i.days) * day, nil
}

func newCertsCommand(out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certs",
		Short: "Make a private CA, and certificates for nodes and clients",
		Long: `Certs makes what a ledger needs for TLS, where no other CA gives certificates: a private CA, and certificates of it. All are
files of mode 0600 in one directory: NAME.pem is a certificate and NAME-key.pem its key. ca-key.pem makes new certificates, and
belongs on no node; ca.pem goes to everyone.`,
		Example: `  scribe certs ca
  scribe certs node node1 10.0.0.1 ledger1.example.com
  scribe certs client orders`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCertsCACommand(out, exit),
		newCertsIssueCommand(out, exit, certs.Node, "node NAME HOST...", "Make the certificate of a node", 365,
			`Node makes a certificate for the node that clients reach at each HOST: a name, a wildcard such as *.example.com, or an IP
address. Give all that stand in URLs, and 127.0.0.1 or localhost for commands on the node itself.

For TLS between members it says who the node is, by --ledger and --node-id, and has the host of its raft address.`,
			`  scribe certs node node1 10.0.0.1 ledger1.example.com localhost 127.0.0.1
  scribe certs node node1 10.0.0.1 --ledger payments --node-id 1`, cobra.MinimumNArgs(2)),
		newCertsIssueCommand(out, exit, certs.Client, "client NAME", "Make the certificate of a program that reads and writes", 365,
			`Client makes a certificate that a node with tls.client_ca_file lets in.`,
			`  scribe certs client orders`, cobra.ExactArgs(1)),
		newCertsIssueCommand(out, exit, certs.Operator, "operator NAME", "Make the certificate of a person who runs the ledger", 90,
			`Operator makes a certificate that a node with tls.client_ca_file lets in. It says that it is an operator's, and lasts for a
shorter time; what it may do is what every client may.`,
			`  scribe certs operator alice`, cobra.ExactArgs(1)))
	return cmd
}

func (i *issuing) flags(cmd *cobra.Command, days int) {
	cmd.Flags().StringVar(&i.dir, "dir", "certs", "the `DIRECTORY` of the CA, where all files go")
	cmd.Flags().IntVar(&i.days, "days", days, "how long it is valid")
	cmd.Flags().BoolVar(&i.overwrite, "overwrite", false, "replace files of the same name")
}

// certsCACmd implements scribe certs ca.
type certsCACmd struct {
	out  *printer
	exit *exitPolicy

	flags issuing
	name  string
}

func newCertsCACommand(out *printer, exit *exitPolicy) *cobra.Command {
	cc := &certsCACmd{out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Make a private CA",
		Long: `Ca makes a private CA. Whoever has its key, ca-key.pem, can make certificates that nodes and clients trust: keep it where
only you can read it. With another CA in its place, every certificate has to be made anew.`,
		Example: `  scribe certs ca
  scribe certs ca --dir /root/ledger-ca --name 'Example Ltd, ledgers'`,
		Args: cobra.NoArgs,
	}
	cc.flags.flags(cmd, 3650)
	cmd.Flags().StringVar(&cc.name, "name", "Scribe Ledger CA", "what certificates call it")
	cmd.RunE = cc.run
	return cmd
}

func (cc *certsCACmd) run(*cobra.Command, []string) error {
	lifetime, err := cc.flags.lifetime()
	if err != nil {
		return err
	}
	cc.exit.started = true
	expires, err := certs.NewAuthority(cc.flags.dir, cc.name, lifetime, time.Now(), cc.flags.overwrite)
	return cc.out.printCertificate(cc.flags.dir, "ca", expires, err)
}

// certsIssueCmd implements scribe certs node, client and operator.
type certsIssueCmd struct {
	out  *printer
	exit *exitPolicy

	flags  issuing
	member certs.Member
	role   certs.Role
}

// certsFor is the command that makes certificates of one role.
func newCertsIssueCommand(out *printer, exit *exitPolicy, role certs.Role, use, short string, days int, long, example string, args cobra.PositionalArgs) *cobra.Command {
	cc := &certsIssueCmd{out: out, exit: exit}
	cmd := &cobra.Command{Use: use, Short: short, Long: long, Example: example, Args: args}
	cc.flags.flags(cmd, days)
	cc.role = role
	if role == certs.Node {
		cmd.Flags().StringVar(&cc.member.Ledger, "ledger", "", "`NAME` of the ledger, the same for all its members, for TLS between them")
		cmd.Flags().Uint64Var(&cc.member.ID, "node-id", 0, "the node's id, for TLS between members")
	}
	cmd.RunE = cc.run
	return cmd
}

func (cc *certsIssueCmd) run(_ *cobra.Command, args []string) error {
	lifetime, err := cc.flags.lifetime()
	if err != nil {
		return err
	}
	if (cc.member.Ledger == "") != (cc.member.ID == 0) {
		return &usageError{"--ledger and --node-id go together: give both or none"}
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

// issued tells what was made.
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
