package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/vfs"
)

// Exit codes.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
	exitDamage  = 5 // fsck, scrub, and what does not hold against a key that was given
)

const (
	endpointEnv = "SCRIBE_ENDPOINT"
	preferEnv   = "SCRIBE_PREFER_REGIONS"
)

// app is one run of the command, with everything it has of the world.
type app struct {
	stdin      io.Reader
	stdout     io.Writer
	stderr     io.Writer
	getenv     func(string) string
	environ    []string // all of it, for the settings of object stores
	isTerminal func(any) bool
	fs         vfs.FS                               // of the state file, and of what is read offline
	lock       func(name string) (io.Closer, error) // a shared lock on an existing file
	loginFile  string                               // of scribe login; empty where there is no place for one
	readSecret func() ([]byte, error)               // from the terminal, without an echo

	interrupted  <-chan struct{} // closed by a signal
	detailedExit bool

	contextName string
	endpoint    string
	prefer      string
	tls         certs.Files
	keyFrom     string
	keyInClear  bool
	reached     *reach // nil until it is asked for

	json    bool
	offline bool // it reads an archive, and asks no server
	writes  bool // it appends to the ledger
	trusts  bool // it was given a key of the ledger to check against
	began   bool // a command has begun, so its errors are no longer about the command line
}

// usageError is a mistake on the command line that only the command itself can see.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

func (a *app) run(ctx context.Context, args []string) int {
	root := a.root()
	a.interrupted = ctx.Done()
	if len(args) == 2 && slices.Contains(args, "--version") && slices.Contains(args, "--json") {
		args = []string{"version", "--json"}
	}
	root.SetArgs(keepDashes(root, args))
	root.SetIn(a.stdin)
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	var usage *usageError
	text := oneLine(err.Error())
	if ctx.Err() != nil { // only a signal ends it
		text, a.began = strings.ReplaceAll(text, context.Canceled.Error(), "interrupted"), true
	}
	if !a.began || errors.As(err, &usage) {
		fmt.Fprintf(a.stderr, "scribe: %s; see %s --help\n", text, cmd.CommandPath())
		return exitUsage
	}
	fmt.Fprintf(a.stderr, "scribe: %s: %s%s\n", cmd.Name(), text, a.advice(err))
	var status *statusError
	if errors.As(err, &status) {
		return status.code
	}
	if a.trusts && client.Refused(err) {
		return exitDamage
	}
	if a.detailedExit {
		return detailedExit(err)
	}
	return exitFailure
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "scribe",
		Short: "Work with a Scribe Ledger",
		Long: `Scribe writes to, reads from and verifies a Scribe Ledger.

A key is taken as the argument's bytes. Exit status: 0 when all went well, 1 when something failed, was not found or
did not verify, 2 for a mistake on the command line, 5 when fsck or scrub found damage, or audit or verify --key
what does not hold. With --detailed-exit-codes, in place of 1: 3 not found, 4 conflict, 6 unavailable, 7 a write
whose outcome is unknown.`,
		Example: `  scribe put greeting 'hello, world'
  scribe get greeting
  scribe history greeting
  scribe verify greeting --state ledger.checkpoint
  scribe checkpoint --key
  scribe get greeting --bucket s3://archive/ledger
  SCRIBE_ENDPOINT=http://10.0.0.1:8001,http://10.0.0.2:8001 scribe range --prefix logs/`,
		Version:           diag.ReadBuildInfo().String(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	}
	flags := root.PersistentFlags()
	flags.StringVar(&a.endpoint, "endpoint", "",
		"URLs or HOST:PORT of the ledger's nodes, separated by commas (default $"+endpointEnv+", else "+client.DefaultEndpoint+")")
	flags.StringVar(&a.prefer, "prefer-regions", "",
		"`REGIONS` to read from, the best first, separated by commas (default $"+preferEnv+", else the nearest endpoint)")
	flags.StringVar(&a.tls.CA, "ca-file", "",
		"PEM `FILE` of the CA of the nodes' certificates (default $"+caFileEnv+", else the system's CAs)")
	flags.StringVar(&a.tls.Cert, "cert-file", "", "PEM `FILE` of a certificate to show to nodes (default $"+certFileEnv+")")
	flags.StringVar(&a.tls.Key, "key-file", "", "PEM `FILE` of the certificate's private key (default $"+keyFileEnv+")")
	flags.StringVar(&a.keyFrom, "key-from", "",
		"`FILE` that holds a key of the ledger, - for standard input (default $"+keyFromEnv+", or the key itself in $"+keyEnv+")")
	flags.BoolVar(&a.keyInClear, "key-in-clear", false, "send the key over plain HTTP to other machines, where all on the way can read it")
	flags.StringVar(&a.contextName, "context", "", "the ledger that scribe context add has kept under this `NAME` (default $"+contextEnv+")")
	flags.BoolVar(&a.detailedExit, "detailed-exit-codes", false,
		"exit with 3 for not found, 4 for a conflict, 6 for unavailable, 7 for an unknown outcome (default $"+detailedExitEnv+")")
	flags.BoolVar(&a.json, "json", false, "print JSON, one object a line")
	root.AddCommand(a.put(), a.get(), a.del(), a.history(), a.scan(), a.entries(), a.watch(), a.verify(), a.checkpoint(),
		a.status(), a.members(), a.join(), a.leave(), a.promote(), a.demote(), a.transfer(), a.upgrade(),
		a.importFiles(), a.export(), a.seal(), a.compact(), a.tier(), a.scrub(), a.backup(), a.restore(),
		a.inspect(), a.fsck(), a.audit(), a.tamperDemo(), a.recover(), a.reconcile(), a.certs(),
		a.key(), a.signing(), a.login(), a.logout())
	root.AddCommand(a.batch(), a.bench(), a.contexts(), a.version())
	root.AddCommand(a.doctor(), a.debug(), a.region())
	root.PersistentPreRunE = a.checkGlobalFlags
	root.SetFlagErrorFunc(flagError)
	a.addBuiltins(root)
	a.addCompletions(root)
	return root
}

func (a *app) checkGlobalFlags(cmd *cobra.Command, _ []string) error {
	if cmd.Flags().Changed("context") && a.contextName == "" { // an unset variable of a script must not choose another ledger
		return &usageError{"--context is empty"}
	}
	if cmd.Flags().Changed("detailed-exit-codes") {
		return nil
	}
	return a.readDetailedExit()
}

// command gives a cobra command its body.
func (a *app) command(cmd *cobra.Command, body func(ctx context.Context, c *client.Client, args []string) error,
) *cobra.Command {
	return a.commandWith(cmd, client.Options{}, body)
}

func (a *app) commandWith(cmd *cobra.Command, o client.Options,
	body func(ctx context.Context, c *client.Client, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := a.client(o)
		if err != nil {
			a.began = true
			return err
		}
		defer c.CloseIdleConnections()
		a.began = true
		return body(cmd.Context(), c, args)
	}
	return cmd
}

// client makes a client of the ledger.
func (a *app) client(o client.Options) (*client.Client, error) {
	r, err := a.reach()
	if err != nil {
		return nil, err
	}
	if o, err = r.options(o); err != nil {
		return nil, err
	}
	o.Measure = true
	o.Regions = strings.Fields(strings.ReplaceAll(cmp.Or(a.prefer, a.reachEnv(preferEnv)), ",", " "))
	var warned sync.Once
	o.Ignored = func(names string) {
		warned.Do(func() {
			fmt.Fprintf(a.stderr, "scribe: warning: the server does not know %s, and has ignored it\n", humanize.Line(names))
		})
	}
	c, err := client.New(r.endpoints, o)
	if errors.Is(err, client.ErrKeyInClear) {
		return nil, &usageError{err.Error() + "; use https://, or --key-in-clear"}
	}
	if err != nil {
		return nil, &usageError{err.Error()}
	}
	return c, nil
}
