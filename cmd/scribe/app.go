package main

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// Exit codes.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
	exitCorrupt = 5 // fsck or scrub found corruption, or verification against a given key failed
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
	root := a.newRootCommand()
	a.env.interrupted = ctx.Done()
	if len(args) == 2 && slices.Contains(args, "--version") && slices.Contains(args, "--json") {
		args = []string{"version", "--json"}
	}
	protected := protectDashArgs(root, args)
	if cmd, rest, err := root.Find(protected); err == nil { // ExecuteContextC reports an unknown command.
		if err := checkEmptyFlags(cmd, rest); err != nil {
			return a.exit.reportError(ctx, a.env.stderr, cmd, err)
		}
	}
	root.SetArgs(protected)
	root.SetIn(a.env.stdin)
	root.SetOut(a.out.stdout)
	root.SetErr(a.env.stderr)
	running, finish := context.WithCancel(ctx)
	defer finish()
	cmd, err := root.ExecuteContextC(running)
	a.out.status.end()
	if err == nil {
		a.env.warnIfAnswerLogIsEmpty(cmd)
		return exitOK
	}
	if !a.exit.started {
		err = explainUsage(cmd, args, err)
	}
	return a.exit.reportError(ctx, a.env.stderr, cmd, err)
}

func (a *app) newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "scribe",
		Short: "Work with a Scribe Ledger",
		Long:  rootHelpIntro,
		Example: `  scribe put greeting 'hello, world'
  scribe verify greeting --state ledger.trust
  scribe checkpoint --verifier-key
  scribe get greeting --bucket s3://archive/ledger
  SCRIBE_ENDPOINT=http://10.0.0.1:8001,http://10.0.0.2:8001 scribe range --prefix logs/`,
		Version:           diag.ReadBuildInfo().String(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	}
	flags := root.PersistentFlags()
	flags.StringVar(&a.conn.endpoint, "endpoint", "",
		"comma-separated URLs or HOST:PORT of the ledger's nodes (default $"+endpointEnv+", or "+client.DefaultEndpoint+")")
	flags.StringVar(&a.conn.preferRegions, "prefer-regions", "",
		"comma-separated `REGIONS` to read from, in order of preference (default $"+preferEnv+", or the nearest endpoint)")
	flags.StringVar(&a.conn.tls.CA, "ca-file", "",
		"PEM `FILE` with the CA that issued the nodes' certificates (default $"+caFileEnv+", or the system CAs)")
	flags.StringVar(&a.conn.tls.Cert, "cert-file", "", "PEM `FILE` with the client certificate (default $"+certFileEnv+")")
	flags.StringVar(&a.conn.tls.Key, "cert-key-file", "",
		"PEM `FILE` with the client certificate's private key (default $"+keyFileEnv+")")
	flags.StringVar(&a.conn.keyFrom, "access-key-file", "",
		"`FILE` with the access key, or - for standard input (default $"+keyFromEnv+", or the key itself in $"+keyEnv+")")
	flags.BoolVar(&a.conn.keyInClear, "key-in-clear", false,
		"allow sending the access key to other machines over unencrypted HTTP")
	flags.StringVar(&a.contexts.contextName, "context", "", "use the saved context with this `NAME` (default $"+contextEnv+")")
	flags.BoolVar(&a.exit.detailed, "detailed-exit-codes", false,
		"exit with 3 for not found, 4 for a conflict, 6 for unavailable and 7 for an unknown outcome (default $"+detailedExitEnv+")")
	flags.BoolVar(&a.out.json, "json", false, "print JSON, one object per line")
	a.addCommands(root)
	root.PersistentPreRunE = a.prepareCommand
	root.SetFlagErrorFunc(flagError)
	setUpHelp(root)
	a.addBuiltins(root)
	a.addCompletions(root)
	return root
}

// addCommands adds all commands to root, grouped by task.
func (a *app) addCommands(root *cobra.Command) {
	env, out, contexts, conn, prompt, exit := a.env, a.out, a.contexts, a.conn, a.prompt, a.exit
	run := &runner{env: env, conn: conn, exit: exit}
	login := &loginFlow{contexts: contexts, conn: conn, prompt: prompt, out: out, exit: exit}
	env.known = newKnownLedgers(contexts.loginFile)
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
		newDeleteCommand(run, env, prompt, out, exit),
		newAddCommand(run, env, out, exit),
		newPayCommand(run, env, out, exit),
		newSweepCommand(run, env, out, exit),
		newHoldsCommand(run, env, out, exit),
		newBatchCommand(run, env, out, exit),
		newOutcomeCommand(run, out),
		newHistoryCommand(run, env, out, exit),
		newRangeCommand(run, env, out, exit),
		newIndexCommand(run, env, out, exit),
		newAccountsCommand(run, env, out, exit),
		newEntriesCommand(run, env, out, exit),
		newWatchCommand(run, env, out, exit),
		newForwardCommand(env, conn, out, exit),
		newImportCommand(run, env, out),
		newExportCommand(run, env, out))
	addGroup("Verification",
		newVerifyCommand(run, env, out, exit),
		newEvidenceCommand(run, out),
		newStatementCommand(run, out),
		newBooksCommand(run, out),
		newGatewayCommand(env, conn, out, exit),
		newTrustCommand(run, out, env.known),
		newCheckpointCommand(run, out),
		newAuditCommand(env, conn, out, exit),
		newTamperDemoCommand(env, conn, out, exit))
	addGroup("Cluster",
		newInitCommand(env, out, exit),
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
		newStoreCommand(run, prompt, out),
		newScrubCommand(run, out))
	addGroup("Recovery",
		newBackupCommand(run, env, out),
		newRestoreCommand(env, out, exit),
		newRecoverCommand(env, conn, prompt, out, exit),
		newDisasterCommand(run, prompt, out),
		newReconcileCommand(run, env, conn, prompt, out))
	addGroup("Diagnostic",
		newDoctorCommand(run, env, conn, out, exit),
		newDebugCommand(run, env, conn, out),
		newInspectCommand(env, out, exit),
		newFsckCommand(env, out, exit),
		newBenchCommand(run, prompt, out))
	addGroup("Security",
		newKeyCommand(run, env, out, exit),
		newTenantCommand(run, prompt, out),
		newEraseCommand(run, env, prompt, out, exit),
		newSubjectCommand(run, env, prompt, out, exit),
		newReadersCommand(run, env, out, exit),
		newSigningCommand(run, env, out, exit),
		newCertsCommand(out, exit))
	addGroup("Connection",
		newLoginCommand(contexts, login),
		newLogoutCommand(env, contexts, out, exit),
		newContextCommand(run, env, contexts, out, login))
	root.AddCommand(newVersionCommand(run, out))
}

// prepareCommand runs before every command, once its flags are parsed.
func (a *app) prepareCommand(cmd *cobra.Command, _ []string) error {
	if a.env.statusTicks != nil && a.out.canShowProgress() {
		a.out.status.attach(a.env, a.out)
		go a.out.status.run(cmd.Context(), cmd.CommandPath(), a.env.statusTicks)
	}
	if a.env.log != nil && keepsRunning(cmd) {
		a.env.log.attach(a.env, a.out, cmd.Annotations[logFormatKey])
	}
	return a.checkGlobalFlags(cmd)
}

func (a *app) checkGlobalFlags(cmd *cobra.Command) error {
	if cmd.Flags().Changed("detailed-exit-codes") {
		return nil
	}
	return a.exit.readEnv(a.env.getenv)
}

// addBuiltins adds cobra's help and completion commands, with examples. They reject --json.
func (a *app) addBuiltins(root *cobra.Command) {
	root.SetOut(a.out.stdout) // the completion command captures the writer when it is created
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			cmd.Example = "  scribe help put\n  scribe help " + verificationTopic
			addHelpTopics(cmd)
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
				return &usageError{cmd.Name() + " does not support --json"}
			}
			return nil
		}
	}
}

// addCompletions enables shell completion of keys and context names.
func (a *app) addCompletions(root *cobra.Command) {
	// fails only if the flag does not exist
	_ = root.RegisterFlagCompletionFunc("context", a.contexts.completeName)
	for _, cmd := range root.Commands() {
		if hasKeyArg(cmd) {
			cmd.ValidArgsFunction = a.conn.completeKey
		}
		if cmd.Flags().Lookup("prefix") != nil {
			_ = cmd.RegisterFlagCompletionFunc("prefix", a.conn.completeKey)
		}
	}
}

// usageError is a command line error that a command detects after flag parsing.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

// runner connects a cobra command to its body. It opens the client or archive that the body needs,
// and records that the command line has been accepted.
type runner struct {
	env  *environment
	conn *connector
	exit *exitPolicy
}

// withClient makes cmd call body with a client for the ledger.
func (rn *runner) withClient(cmd *cobra.Command, body func(ctx context.Context, c *client.Client, args []string) error,
) *cobra.Command {
	return rn.withClientOptions(cmd, client.Options{}, body)
}

func (rn *runner) withClientOptions(cmd *cobra.Command, o client.Options,
	body func(ctx context.Context, c *client.Client, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := rn.conn.newClient(o)
		if err != nil {
			rn.exit.started = true
			return err
		}
		defer c.CloseIdleConnections()
		rn.exit.started = true
		return body(client.WithCallStart(cmd.Context(), time.Now()), c, args) // Requests for trust precede a write.
	}
	return cmd
}

// withClientOrArchive is like withClient, but adds --bucket for reading from an archive instead of
// a node.
func (rn *runner) withClientOrArchive(cmd *cobra.Command, body func(ctx context.Context, c *client.Client, args []string) error,
) *cobra.Command {
	cmd = rn.withClient(cmd, body)
	fromNode := cmd.RunE
	bucket := cmd.Flags().String("bucket", "", bucketHelp)
	referToTopics(cmd, archivesTopic)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *bucket == "" {
			return fromNode(cmd, args)
		}
		if cmd.Flags().Changed("endpoint") {
			return &usageError{"--endpoint cannot be combined with --bucket, which reads without a server"}
		}
		rn.exit.started, rn.exit.offline = true, true
		store, err := rn.env.openBucket(*bucket)
		if err != nil {
			return err
		}
		keys, err := rn.env.openKeyStore(cmd.Context(), *bucket, store)
		if err == nil {
			err = rn.env.withArchive(cmd.Context(), store, keys, func(c *client.Client) error { return body(cmd.Context(), c, args) })
		}
		return errors.Join(err, objopen.Close(store))
	}
	return cmd
}

// withoutClient makes cmd call body, for a command that contacts no node.
func (rn *runner) withoutClient(cmd *cobra.Command, body func(args []string) error) *cobra.Command {
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		rn.exit.started = true
		return body(args)
	}
	return cmd
}

// versionCmd implements scribe version.
type versionCmd struct {
	out *printer
}

func newVersionCommand(run *runner, out *printer) *cobra.Command {
	vc := &versionCmd{out: out}
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Long:  `Version prints the build information of this binary. It does not contact a node.`,
		Example: `  scribe version
  scribe version --json`,
		Args: cobra.NoArgs,
	}
	return run.withoutClient(cmd, vc.run)
}

func (vc *versionCmd) run([]string) error {
	info := diag.ReadBuildInfo()
	return vc.out.printResult(struct {
		Version  string `json:"version"`
		Revision string `json:"revision,omitempty"`
		Go       string `json:"go"`
	}(info), "scribe version %s", info)
}
