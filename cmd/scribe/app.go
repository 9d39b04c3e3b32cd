package main

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/diag"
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

// app builds the command tree for one invocation and holds the parts that commands receive.
type app struct {
	env      *environment
	out      *printer
	contexts *contextStore
	conn     *connector
	prompt   *prompter
	exit     *exitPolicy
}

// newApp returns an app that prints results to stdout and keeps its login in loginFile.
func newApp(env *environment, stdout io.Writer, loginFile string) *app {
	a := &app{env: env, exit: &exitPolicy{}}
	a.out = &printer{stdout: stdout, stderr: env.stderr, isTerminal: env.isTerminal}
	a.contexts = &contextStore{env: a.env, loginFile: loginFile}
	a.conn = &connector{env: a.env, contexts: a.contexts}
	a.prompt = &prompter{env: a.env, conn: a.conn, out: a.out}
	return a
}

func (a *app) run(ctx context.Context, args []string) int {
	root := a.root()
	a.env.interrupted = ctx.Done()
	if len(args) == 2 && slices.Contains(args, "--version") && slices.Contains(args, "--json") {
		args = []string{"version", "--json"}
	}
	root.SetArgs(keepDashes(root, args))
	root.SetIn(a.env.stdin)
	root.SetOut(a.out.stdout)
	root.SetErr(a.env.stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	return a.exit.reportError(ctx, a.env.stderr, cmd, err)
}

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
	flags.StringVar(&a.conn.endpoint, "endpoint", "",
		"URLs or HOST:PORT of the ledger's nodes, separated by commas (default $"+endpointEnv+", else "+client.DefaultEndpoint+")")
	flags.StringVar(&a.conn.preferRegions, "prefer-regions", "",
		"`REGIONS` to read from, the best first, separated by commas (default $"+preferEnv+", else the nearest endpoint)")
	flags.StringVar(&a.conn.tls.CA, "ca-file", "",
		"PEM `FILE` of the CA of the nodes' certificates (default $"+caFileEnv+", else the system's CAs)")
	flags.StringVar(&a.conn.tls.Cert, "cert-file", "", "PEM `FILE` of a certificate to show to nodes (default $"+certFileEnv+")")
	flags.StringVar(&a.conn.tls.Key, "key-file", "", "PEM `FILE` of the certificate's private key (default $"+keyFileEnv+")")
	flags.StringVar(&a.conn.keyFrom, "key-from", "",
		"`FILE` that holds a key of the ledger, - for standard input (default $"+keyFromEnv+", or the key itself in $"+keyEnv+")")
	flags.BoolVar(&a.conn.keyInClear, "key-in-clear", false, "send the key over plain HTTP to other machines, where all on the way can read it")
	flags.StringVar(&a.contexts.contextName, "context", "", "the ledger that scribe context add has kept under this `NAME` (default $"+contextEnv+")")
	flags.BoolVar(&a.exit.detailed, "detailed-exit-codes", false,
		"exit with 3 for not found, 4 for a conflict, 6 for unavailable, 7 for an unknown outcome (default $"+detailedExitEnv+")")
	flags.BoolVar(&a.out.json, "json", false, "print JSON, one object a line")
	a.addCommands(root)
	root.PersistentPreRunE = a.checkGlobalFlags
	root.SetFlagErrorFunc(flagError)
	a.addBuiltins(root)
	a.addCompletions(root)
	return root
}

// addCommands adds all commands to root, grouped by task.
func (a *app) addCommands(root *cobra.Command) {
	env, out, contexts, conn, prompt, exit := a.env, a.out, a.contexts, a.conn, a.prompt, a.exit
	run := &runner{env: env, conn: conn, exit: exit}
	login := &loginFlow{contexts: contexts, conn: conn, prompt: prompt, out: out, exit: exit}
	addGroup := func(name string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: name, Title: name + " Commands:"})
		for _, cmd := range commands {
			cmd.GroupID = name
		}
		root.AddCommand(commands...)
	}
	addGroup("Data",
		newPutCommand(run, env, out, exit),
		newGetCommand(run, env, out, exit),
		newDeleteCommand(run, prompt, out, exit),
		newBatchCommand(run, env, out, exit),
		newHistoryCommand(run, out),
		newRangeCommand(run, env, out),
		newEntriesCommand(run, env, out),
		newWatchCommand(run, env, out),
		newImportCommand(run, env, out),
		newExportCommand(run, env, out))
	addGroup("Verification",
		newVerifyCommand(run, env, out, exit),
		newCheckpointCommand(run, out),
		newAuditCommand(env, conn, out, exit),
		newTamperDemoCommand(env, conn, out, exit))
	addGroup("Cluster",
		newStatusCommand(run, conn, out),
		newMembersCommand(run, out),
		newJoinCommand(run, out),
		newLeaveCommand(run, out),
		newPromoteCommand(run, out),
		newDemoteCommand(run, out),
		newTransferCommand(run, out),
		newUpgradeCommand(run, conn, out),
		newRegionCommand(run, env, conn, prompt, out))
	addGroup("Storage",
		newSealCommand(run, out),
		newCompactCommand(run, out),
		newTierCommand(run, env, out, exit),
		newScrubCommand(run, out))
	addGroup("Recovery",
		newBackupCommand(run, env, out),
		newRestoreCommand(env, out, exit),
		newRecoverCommand(env, prompt, out, exit),
		newReconcileCommand(run, env, conn, prompt, out))
	addGroup("Diagnostic",
		newDoctorCommand(run, env, conn, out, exit),
		newDebugCommand(run, env, conn, out),
		newInspectCommand(env, out, exit),
		newFsckCommand(env, out, exit),
		newBenchCommand(run, prompt, out))
	addGroup("Security",
		newKeyCommand(run, env, out, exit),
		newSigningCommand(run, env, out, exit),
		newCertsCommand(out, exit))
	addGroup("Connection",
		newLoginCommand(contexts, login),
		newLogoutCommand(env, contexts, out, exit),
		newContextCommand(run, env, contexts, out, login))
	root.AddCommand(newVersionCommand(run, out))
}

func (a *app) checkGlobalFlags(cmd *cobra.Command, _ []string) error {
	if cmd.Flags().Changed("context") && a.contexts.contextName == "" { // an unset variable of a script must not choose another ledger
		return &usageError{"--context is empty"}
	}
	if cmd.Flags().Changed("detailed-exit-codes") {
		return nil
	}
	return a.exit.readEnv(a.env.getenv)
}

// addBuiltins adds cobra's own commands, with examples. They print no JSON, and say so.
func (a *app) addBuiltins(root *cobra.Command) {
	root.SetOut(a.out.stdout) // completion keeps the writer that it finds
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			cmd.Example = "  scribe help put"
		case "completion":
			cmd.Example = "  source <(scribe completion bash)"
			for _, shell := range cmd.Commands() {
				shell.Example = "  scribe completion " + shell.Name()
			}
		default:
			continue
		}
		cmd.PersistentPreRunE = func(*cobra.Command, []string) error {
			if a.out.json {
				return &usageError{cmd.Name() + " has no --json"}
			}
			return nil
		}
	}
}

// addCompletions has the shell complete keys and the names of contexts.
func (a *app) addCompletions(root *cobra.Command) {
	_ = root.RegisterFlagCompletionFunc("context", a.contexts.completeName) // fails only for a flag that is not there
	for _, cmd := range root.Commands() {
		if takesKey(cmd) {
			cmd.ValidArgsFunction = a.conn.completeKey
		}
		if cmd.Flags().Lookup("prefix") != nil {
			_ = cmd.RegisterFlagCompletionFunc("prefix", a.conn.completeKey)
		}
	}
}

// usageError is a mistake on the command line that only the command itself can see.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
