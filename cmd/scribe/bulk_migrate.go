package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/migrate"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

const (
	etcdPasswordEnv  = "ETCDCTL_PASSWORD"
	maxPasswordBytes = 4096
)

// migrateCmd implements scribe import --from.
type migrateCmd struct {
	*importCmd
	cmd *cobra.Command

	from            string
	etcd            migrate.EtcdOptions
	certs           certs.Files
	passwordFile    string
	printIonScript  bool
	allowIncomplete bool
}

// addMigration adds --from and its flags to the import command, and returns the command's body.
func (ic *importCmd) addMigration(cmd *cobra.Command) func(context.Context, *client.Client, []string) error {
	mc := &migrateCmd{importCmd: ic, cmd: cmd}
	cmd.Long += `

With --from etcd URL or --from qldb-export DIRECTORY, import copies every
revision that the source still has, in order, with each transaction in one
batch if it fits. Revisions, times, gaps and splits are recorded under
migrations/. The same command resumes or continues the import, and ends by
comparing the ledger with the source. Nothing else may have written under
--prefix.`
	f := cmd.Flags()
	f.StringVar(&mc.from, "from", "", "import the history of a `SOURCE`: etcd, or qldb-export for a JSON journal export")
	f.StringVar(&mc.etcd.Prefix, "source-prefix", "", "import only the keys of etcd that have this `PREFIX`")
	f.StringVar(&mc.etcd.User, "source-user", "", "`NAME` of an etcd user who can read all keys")
	f.StringVar(&mc.passwordFile, "source-password-file", "", "`FILE` with that user's password (default $"+etcdPasswordEnv+")")
	f.StringVar(&mc.certs.CA, "source-ca-file", "", "PEM `FILE` with the CA that issued etcd's certificate")
	f.StringVar(&mc.certs.Cert, "source-cert-file", "", "PEM `FILE` with a client certificate for etcd")
	f.StringVar(&mc.certs.Key, "source-key-file", "", "PEM `FILE` with that certificate's private key")
	f.BoolVar(&mc.allowIncomplete, "allow-incomplete", false, "accept a QLDB export that lacks the start of its journal")
	f.BoolVar(&mc.printIonScript, "print-ion-script", false, "print a Python script that converts a QLDB export from Ion to JSON")
	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if mc.printIonScript {
			return cobra.ExactArgs(0)(cmd, args)
		}
		return checkArgs(cmd, args)
	}
	return mc.run
}

func (mc *migrateCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if mc.printIonScript {
		_, err := fmt.Fprint(mc.out.stdout, migrate.IonScript)
		return err
	}
	if err := mc.checkFlags(); err != nil {
		return err
	}
	if mc.from == "" {
		return mc.importCmd.run(ctx, c, args)
	}
	source, err := mc.openSource(args)
	if err != nil {
		return err
	}
	var o bulk.Observer
	end := mc.out.observeBulk(&o)
	result, err := migrate.Run(ctx, c, source,
		migrate.Options{Prefix: mc.opts.Prefix, DryRun: mc.opts.DryRun, Note: o.Note, Progress: o.Progress})
	end()
	if err != nil {
		return err
	}
	return mc.printResult(result)
}

// checkFlags rejects the flags that do not apply to the source.
func (mc *migrateCmd) checkFlags() (err error) {
	if mc.cmd.Flags().Changed("from") && mc.from != "etcd" && mc.from != "qldb-export" {
		return &usageError{"--from must be etcd or qldb-export, followed by a URL or by a directory"}
	}
	mc.cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		switch isForEtcd := strings.HasPrefix(f.Name, "source-"); {
		case !f.Changed:
		case isForEtcd && mc.from != "etcd":
			err = &usageError{"--" + f.Name + " requires --from etcd"}
		case f.Name == "allow-incomplete" && mc.from != "qldb-export":
			err = &usageError{"--allow-incomplete requires --from qldb-export"}
		case !isForEtcd && mc.from != "" && !slices.Contains([]string{"from", "prefix", "dry-run", "allow-incomplete"}, f.Name):
			err = &usageError{"--" + f.Name + " cannot be combined with --from, which copies keys and values unchanged"}
		}
	})
	return err
}

func (mc *migrateCmd) openSource(args []string) (_ migrate.Source, err error) {
	switch {
	case mc.from == "qldb-export" && slices.Contains(args, "-"):
		return nil, &usageError{"--from qldb-export cannot read standard input, because it reads the export several times"}
	case mc.from == "qldb-export":
		return migrate.NewQLDBExport(args, mc.allowIncomplete), nil
	case len(args) != 1:
		return nil, &usageError{"--from etcd requires the URL of exactly one member"}
	case (mc.certs.Cert == "") != (mc.certs.Key == ""):
		return nil, &usageError{"--source-cert-file and --source-key-file require each other"}
	case mc.certs != certs.Files{}:
		if mc.etcd.TLS, err = certs.ClientConfig(mc.certs); err != nil {
			return nil, fmt.Errorf("loading the certificates for etcd: %w", err)
		}
	}
	if mc.etcd.Password, err = mc.readPassword(); err != nil {
		return nil, err
	}
	mc.etcd.PasswordInClear, _ = mc.cmd.Flags().GetBool("key-in-clear")
	source, err := migrate.NewEtcd(args[0], mc.etcd)
	if err != nil {
		return nil, &usageError{err.Error()}
	}
	return source, nil
}

// readPassword returns the password of the etcd user. Its errors quote no flag value, which might
// be the password.
func (mc *migrateCmd) readPassword() (string, error) {
	missing := &usageError{"--source-user takes only a name, and requires a password in --source-password-file or " + etcdPasswordEnv}
	password := mc.env.getenv(etcdPasswordEnv)
	switch {
	case mc.etcd.User == "" && mc.passwordFile != "":
		return "", &usageError{"--source-password-file requires --source-user"}
	case mc.etcd.User == "":
		return "", nil
	case mc.passwordFile != "":
		b, err := readInterruptibly(mc.env.interrupted, func() ([]byte, error) { return readLimited(mc.passwordFile, maxPasswordBytes) })
		if err != nil {
			return "", fmt.Errorf("reading --source-password-file: %s", strings.ReplaceAll(err.Error(), mc.passwordFile, "FILE"))
		}
		password = strings.TrimRight(plaintext.Decode(b), "\n")
	}
	if password == "" || strings.Contains(mc.etcd.User, ":") {
		return "", missing
	}
	return password, nil
}

func (mc *migrateCmd) printResult(r migrate.Result) error {
	if mc.out.json {
		return json.NewEncoder(mc.out.stdout).Encode(struct {
			migrate.Result
			DryRun bool `json:"dry_run"`
		}{r, mc.opts.DryRun})
	}
	p := humanize.Printer{W: mc.out.stdout}
	p.Printf("%s up to %d (%s, %s): ", humanize.Count(int(r.Revisions), "revision", "revisions"), r.LastRevision,
		humanize.Count(int(r.Puts), "put", "puts"), humanize.Count(int(r.Deletes), "delete", "deletes"))
	if mc.opts.DryRun {
		p.Printf("%d to write (dry run: nothing was written)\n", r.Written)
	} else {
		p.Printf("%d written\n", r.Written)
	}
	if r.Verified {
		scope := "every revision"
		if r.Gaps > 0 {
			scope += " outside " + humanize.Count(int(r.Gaps), "gap", "gaps")
		}
		p.Printf("equal to %s: %s, and %s (SHA-256 %s)\n", humanize.Line(r.Source), scope,
			humanize.Count(int(r.LiveKeys), "live key", "live keys"), r.SHA256)
	}
	p.Printf("the source's revisions are recorded under %s\n", humanize.Key(r.RecordPrefix))
	return p.Err
}
