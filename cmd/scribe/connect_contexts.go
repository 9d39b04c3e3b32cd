package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

const contextEnv = "SCRIBE_CONTEXT"

var errNoHome = errors.New("there is no configuration directory to save the login in; set HOME")

// contextCmd implements scribe context and its subcommands.
type contextCmd struct {
	env      *environment
	contexts *contextStore
	out      *printer
}

// newContextCommand returns scribe context. A context is a named login in its own file. The context
// in use is copied to the login file.
func newContextCommand(run *runner, env *environment, contexts *contextStore, out *printer, flow *loginFlow) *cobra.Command {
	cc := &contextCmd{env: env, contexts: contexts, out: out}
	cmd := run.withoutClient(&cobra.Command{
		Use:   "context",
		Short: "Manage named connections to ledgers",
		Long: `A context is a named login: a ledger's URLs, certificates and access key, saved
in a file with mode 0600. To select one for a single command, use --context NAME
or $` + contextEnv + `. To select one for all later commands, run scribe context use.

Without a subcommand, this lists the contexts.`,
		Example: `  scribe context add local 127.0.0.1:8001
  scribe --context local status
  scribe context use local`,
		Args: cobra.NoArgs,
	}, cc.listContexts)
	cmd.AddCommand(&cobra.Command{
		Use:   "add NAME [URL[,URL...]]",
		Short: "Save a ledger's address, certificates and access key under a name",
		Long: `Add checks that the ledger is reachable and saves the same settings as scribe
login under NAME, replacing any context with that name.`,
		Example: `  scribe context add local 127.0.0.1:8001
  scribe context add prod https://10.0.0.1:8001,https://10.0.0.2:8001 --ca-file certs/ca.pem --access-key-file alice-access.key`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := contexts.contextFile(args[0])
			if err != nil {
				return err
			}
			return flow.promptAndLogIn(cmd.Context(), savedLogin{Name: args[0], file: file}, args[1:])
		},
	}, run.withoutClient(&cobra.Command{
		Use:   "use NAME",
		Short: "Use a context for later commands",
		Long: `Use replaces the saved login with the context, until the next use, login or
logout.`,
		Example:           `  scribe context use local`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: contexts.completeName,
	}, cc.useContext), run.withoutClient(&cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the contexts",
		Long: `List shows the contexts without their access keys. An asterisk marks the one
selected by scribe context use.`,
		Example: `  scribe context list`,
		Args:    cobra.NoArgs,
	}, cc.listContexts), run.withoutClient(&cobra.Command{
		Use:     "remove NAME",
		Aliases: []string{"rm", "delete"},
		Short:   "Remove a context",
		Long: `Remove deletes a context, and logs out if the context is in use. Its access key
stays valid; use scribe key revoke to revoke it.`,
		Example:           `  scribe context remove local`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: contexts.completeName,
	}, cc.removeContext))
	return cmd
}

// contextStore reads and writes the saved login and the named contexts.
type contextStore struct {
	env         *environment
	loginFile   string // written by scribe login; empty if there is no configuration directory
	contextName string // set by --context
}

func (cs *contextStore) contextDir() string {
	return filepath.Join(filepath.Dir(cs.loginFile), "contexts")
}

func (cs *contextStore) contextFile(name string) (string, error) {
	if !regexp.MustCompile(`^\w[\w.-]{0,63}$`).MatchString(name) {
		return "", &usageError{"a context name must be a word of at most 64 characters, such as prod or eu-1"}
	}
	if cs.loginFile == "" {
		return "", errNoHome
	}
	return filepath.Join(cs.contextDir(), name+".json"), nil
}

func unknownContextError(name string) error {
	return fmt.Errorf("context %s does not exist; run scribe context list to see the available contexts", name)
}

func (cs *contextStore) readContext(name string) (savedLogin, error) {
	file, err := cs.contextFile(name)
	if err != nil {
		return savedLogin{}, err
	}
	l, err := readLoginFile(file, "scribe context add or remove "+name)
	if err == nil && len(l.Endpoints) == 0 {
		err = unknownContextError(name)
	}
	l.Name = name
	return l, err
}

// isInUse reports whether the saved login is a copy of the named context.
func (cs *contextStore) isInUse(name string) bool {
	l, err := cs.readLogin()
	return err == nil && name != "" && l.Name == name
}

type contextJSON struct {
	Name      string   `json:"name"`
	Endpoints []string `json:"endpoints,omitempty"`
	InUse     bool     `json:"in_use"`
}

func (cc *contextCmd) useContext(args []string) error {
	l, err := cc.contexts.readContext(args[0])
	if err != nil {
		return err
	}
	// it may be the only copy of that access key
	if old, _ := cc.contexts.readLogin(); old.Name == "" && old.Key != "" && old.Key != l.Key {
		return fmt.Errorf("the login in %s has a different access key, which this command would overwrite; run scribe logout first", cc.contexts.loginFile)
	}
	if err := cc.contexts.writeLogin(l, cc.contexts.loginFile); err != nil {
		return err
	}
	cc.contexts.warnIfOverridden(l, "the context in use")
	return cc.out.printResult(contextJSON{l.Name, l.Endpoints, true}, "%s is in use: %s", l.Name, strings.Join(l.Endpoints, ", "))
}

func (cc *contextCmd) removeContext(args []string) error {
	file, err := cc.contexts.contextFile(args[0])
	if err != nil {
		return err
	}
	if cc.contexts.isInUse(args[0]) {
		if err := cc.env.fs.Remove(cc.contexts.loginFile); err != nil {
			return err
		}
	}
	if err := cc.env.fs.Remove(file); errors.Is(err, fs.ErrNotExist) {
		return unknownContextError(args[0])
	} else if err != nil {
		return err
	}
	return cc.out.printResult(contextJSON{Name: args[0]}, "%s is forgotten", args[0])
}

func (cs *contextStore) listNames() (names []string, err error) {
	if cs.loginFile == "" {
		return nil, nil
	}
	files, err := os.ReadDir(cs.contextDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), ".json"); ok {
			names = append(names, name)
		}
	}
	return names, err
}

func (cc *contextCmd) listContexts([]string) error {
	names, failed := cc.contexts.listNames()
	w := tabwriter.NewWriter(cc.out.stdout, 0, 0, 2, ' ', 0)
	if !cc.out.json && cc.env.isTerminal(cc.out.stdout) {
		fmt.Fprintln(w, "  NAME\tENDPOINTS")
	}
	for _, name := range names {
		l, err := cc.contexts.readContext(name)
		switch {
		case err != nil:
		case cc.out.json:
			err = cc.out.printResult(contextJSON{name, l.Endpoints, cc.contexts.isInUse(name)}, "")
		case cc.contexts.isInUse(name):
			fmt.Fprintf(w, "* %s\t%s\n", name, strings.Join(l.Endpoints, ","))
		default:
			fmt.Fprintf(w, "  %s\t%s\n", name, strings.Join(l.Endpoints, ","))
		}
		failed = cmp.Or(failed, err)
	}
	return cmp.Or(failed, w.Flush())
}

func (cs *contextStore) completeName(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	names, _ := cs.listNames() // shell completion cannot report an error
	return names, cobra.ShellCompDirectiveNoFileComp
}
