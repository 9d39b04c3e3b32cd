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

var errNoHome = errors.New("there is no configuration directory to keep it in: set HOME")

// contexts are logins with names, a file each. The one in use is copied to the file of scribe login.
func (a *app) contexts() *cobra.Command {
	cmd := a.local(&cobra.Command{
		Use:   "context",
		Short: "Keep several ledgers under names",
		Long: `A context is a login with a name: a ledger's URLs, certificates and key, in a file with mode 0600. --context NAME or
$` + contextEnv + ` chooses one for a command, and context use for all that follow. Without a command the contexts are listed.`,
		Example: `  scribe context add local 127.0.0.1:8001
  scribe --context local status
  scribe context use local`,
		Args: cobra.NoArgs,
	}, a.listContexts)
	cmd.AddCommand(&cobra.Command{
		Use:   "add NAME [URL[,URL...]]",
		Short: "Keep a ledger's address, certificates and key under a name",
		Long:  `Add looks whether a ledger can be reached, and keeps what scribe login would under NAME, in place of what has that name.`,
		Example: `  scribe context add local 127.0.0.1:8001
  scribe context add prod https://10.0.0.1:8001,https://10.0.0.2:8001 --ca-file certs/ca.pem --key-from alice.key`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := a.contextFile(args[0])
			if err != nil {
				return err
			}
			return a.askAndLogIn(cmd.Context(), login{Name: args[0], file: file}, args[1:])
		},
	}, a.local(&cobra.Command{
		Use:               "use NAME",
		Short:             "Make a context the login of later commands",
		Long:              `Use puts the context in the place of what scribe login has kept, until the next use, login or logout.`,
		Example:           `  scribe context use local`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeContext,
	}, a.useContext), a.local(&cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the contexts",
		Long:    `List shows the contexts without their keys. A star marks the one that context use has chosen.`,
		Example: `  scribe context list`,
		Args:    cobra.NoArgs,
	}, a.listContexts), a.local(&cobra.Command{
		Use:               "remove NAME",
		Aliases:           []string{"rm", "delete"},
		Short:             "Forget a context",
		Long:              `Remove forgets a context, and logs out if it is in use. Its key goes on to open the ledger: scribe key revoke ends it.`,
		Example:           `  scribe context remove local`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeContext,
	}, a.removeContext))
	return cmd
}

func (a *app) contextDir() string { return filepath.Join(filepath.Dir(a.loginFile), "contexts") }

func (a *app) contextFile(name string) (string, error) {
	if !regexp.MustCompile(`^\w[\w.-]{0,63}$`).MatchString(name) {
		return "", &usageError{"the name of a context is a word such as prod or eu-1, of at most 64 characters"}
	}
	if a.loginFile == "" {
		return "", errNoHome
	}
	return filepath.Join(a.contextDir(), name+".json"), nil
}

func noContext(name string) error {
	return fmt.Errorf("there is no context %s; scribe context list shows those that there are", name)
}

func (a *app) readContext(name string) (login, error) {
	file, err := a.contextFile(name)
	if err != nil {
		return login{}, err
	}
	l, err := readLoginFile(file, "scribe context add or remove "+name)
	if err == nil && len(l.Endpoints) == 0 {
		err = noContext(name)
	}
	l.Name = name
	return l, err
}

// chosenLogin is the context that a flag or the variable names, else the login. Endpoints of another ledger contradict a context,
// unless a flag names them and only the variable names the context.
func (a *app) chosenLogin(r *reach) (login, error) {
	name := cmp.Or(a.contextName, a.getenv(contextEnv))
	if name == "" {
		l, err := a.readLogin()
		r.addSchemes(l)
		return l, err
	}
	l, err := a.readContext(name)
	r.addSchemes(l)
	if err == nil && !l.isFor(r.endpoints) && (a.contextName != "" || a.endpoint == "") {
		err = &usageError{"--endpoint or " + endpointEnv + " names a node that the context " + name + " does not have: give one of the two"}
	}
	return l, err
}

// contextInUse says that the login is a copy of this context.
func (a *app) contextInUse(name string) bool {
	l, err := a.readLogin()
	return err == nil && name != "" && l.Name == name
}

type contextJSON struct {
	Name      string   `json:"name"`
	Endpoints []string `json:"endpoints,omitempty"`
	InUse     bool     `json:"in_use"`
}

func (a *app) useContext(args []string) error {
	l, err := a.readContext(args[0])
	if err != nil {
		return err
	}
	if old, _ := a.readLogin(); old.Name == "" && old.Key != "" && old.Key != l.Key { // perhaps the only copy of that key
		return fmt.Errorf("the login in %s has another key, which would be lost; scribe logout first", a.loginFile)
	}
	if err := a.writeLogin(l, a.loginFile); err != nil {
		return err
	}
	for _, name := range []string{contextEnv, endpointEnv} {
		if a.getenv(name) != "" {
			fmt.Fprintf(a.stderr, "scribe: %s is set, and comes before the context in use\n", name)
		}
	}
	return a.told(contextJSON{l.Name, l.Endpoints, true}, "%s is in use: %s", l.Name, strings.Join(l.Endpoints, ", "))
}

func (a *app) removeContext(args []string) error {
	file, err := a.contextFile(args[0])
	if err == nil && a.contextInUse(args[0]) {
		err = a.fs.Remove(a.loginFile)
	}
	if err != nil {
		return err
	}
	if err := a.fs.Remove(file); errors.Is(err, fs.ErrNotExist) {
		return noContext(args[0])
	} else if err != nil {
		return err
	}
	return a.told(contextJSON{Name: args[0]}, "%s is forgotten", args[0])
}

func (a *app) contextNames() (names []string, err error) {
	if a.loginFile == "" {
		return nil, nil
	}
	files, err := os.ReadDir(a.contextDir())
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

func (a *app) listContexts([]string) error {
	names, failed := a.contextNames()
	w := tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
	if !a.json && a.isTerminal(a.stdout) {
		fmt.Fprintln(w, "  NAME\tENDPOINTS")
	}
	for _, name := range names {
		l, err := a.readContext(name)
		switch {
		case err != nil:
		case a.json:
			err = a.told(contextJSON{name, l.Endpoints, a.contextInUse(name)}, "")
		case a.contextInUse(name):
			fmt.Fprintf(w, "* %s\t%s\n", name, strings.Join(l.Endpoints, ","))
		default:
			fmt.Fprintf(w, "  %s\t%s\n", name, strings.Join(l.Endpoints, ","))
		}
		failed = cmp.Or(failed, err)
	}
	return cmp.Or(failed, w.Flush())
}

func (a *app) completeContext(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	names, _ := a.contextNames() // a completion has no place for an error
	return names, cobra.ShellCompDirectiveNoFileComp
}
