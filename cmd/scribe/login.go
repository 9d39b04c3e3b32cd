package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// login is what scribe login keeps, as JSON in a file that its owner alone can read: how to reach one ledger, and who is there.
type login struct {
	Name       string   `json:"name,omitempty"` // of a context
	Endpoints  []string `json:"endpoints"`
	CA         string   `json:"ca,omitempty"` // this and the next two are PEM
	Cert       string   `json:"cert,omitempty"`
	CertKey    string   `json:"cert_key,omitempty"`
	Key        string   `json:"key,omitempty"`
	KeyInClear bool     `json:"key_in_clear,omitempty"`

	file string
}

const maxLoginBytes = 8 << 20

// isFor says whether all of these are endpoints of the login.
func (l *login) isFor(endpoints []string) bool {
	return len(l.Endpoints) > 0 && !slices.ContainsFunc(endpoints, func(e string) bool { return !slices.Contains(l.Endpoints, plainURL(e)) })
}

// plainURL is a URL as a login has it.
func plainURL(endpoint string) string {
	endpoint = strings.TrimRight(strings.TrimSpace(endpoint), "/")
	if u, err := url.Parse(endpoint); err == nil {
		u.Host = strings.ToLower(u.Host)
		return u.String()
	}
	return endpoint
}

// secure says whether the login has something for TLS.
func (l *login) secure() bool { return l.CA != "" || l.Cert != "" }

func (l *login) config() (*tls.Config, error) {
	config, err := certs.Kept{Name: l.file, CA: []byte(l.CA), Cert: []byte(l.Cert), Key: []byte(l.CertKey)}.Config()
	if err != nil {
		err = fmt.Errorf("%w; scribe login again", err)
	}
	return config, err
}

// readLogin gives the zero login when there is none.
func (cs *contextStore) readLogin() (login, error) {
	return readLoginFile(cs.loginFile, "scribe login again, or scribe logout")
}

func readLoginFile(name, remedy string) (login, error) {
	l := login{file: name}
	if l.file == "" {
		return l, nil
	}
	info, err := os.Stat(l.file)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	wrong := func(problem string) (login, error) {
		return login{}, fmt.Errorf("the login in %s %s; %s", l.file, problem, remedy)
	}
	switch {
	case err != nil:
		return wrong("cannot be read: " + err.Error())
	case !ownerOnly(info):
		return wrong(fmt.Sprintf("can be read or changed by others (mode %04o)", info.Mode().Perm()))
	case info.Size() > maxLoginBytes:
		return wrong("is too large")
	}
	b, err := os.ReadFile(l.file)
	if err != nil {
		return wrong("cannot be read: " + err.Error())
	}
	if json.Unmarshal(b, &l) != nil || len(l.Endpoints) == 0 { // the error would show a part of it
		return wrong("is damaged")
	}
	return l, nil
}

func newLoginCommand(contexts *contextStore, flow *loginFlow) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "login [URL[,URL...]]",
		Short: "Keep a ledger's address, certificates and key for later commands",
		Long: `Login looks whether a ledger can be reached, and keeps for later commands how: its URLs, the CA, the client certificate and the
key, as they are given by flags and variables. On a terminal it asks for a key that is not given; an open ledger needs none. All of it goes
to one file in your configuration directory, with mode 0600.

Flags and variables of later commands come before what is kept, and what is kept is shown to the URLs of the login alone: name all
nodes that you use.`,
		Example: `  scribe login 127.0.0.1:8001
  scribe login https://10.0.0.1:8001,https://10.0.0.2:8001 --ca-file certs/ca.pem
  scribe login https://ledger.example.com --key-from alice.key
  pass show ledger | scribe login https://ledger.example.com --key-from -`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return flow.askAndLogIn(cmd.Context(), login{file: contexts.loginFile}, args)
	}
	return cmd
}

// loginFlow checks and saves a login. It is shared by scribe login and scribe context add.
type loginFlow struct {
	contexts *contextStore
	conn     *connector
	prompt   *prompter
	out      *printer
	exit     *exitPolicy
}

// askAndLogIn fills l from flags, variables, the URLs in args and the terminal, and keeps it in its file.
func (lf *loginFlow) askAndLogIn(ctx context.Context, l login, args []string) error {
	if lf.contexts.contextName != "" {
		return &usageError{"--context names a ledger that is kept already; scribe context use makes it the login"}
	}
	if len(args) > 0 {
		if lf.conn.endpoint != "" {
			return &usageError{"the URL stands there twice, as argument and as --endpoint"}
		}
		lf.conn.endpoint = args[0]
	}
	r, err := lf.conn.explicitTarget()
	if err != nil {
		return err
	}
	lf.exit.started = true
	r.addSchemes(login{})
	if len(r.endpoints) == 0 {
		r.endpoints = []string{client.DefaultEndpoint}
	}
	if r.key == "" {
		if r.key, err = lf.prompt.promptSecret("Key, or nothing for an open ledger: "); err != nil {
			return err
		}
	}
	return lf.logIn(ctx, l, r)
}

func (lf *loginFlow) logIn(ctx context.Context, l login, r *reach) error {
	if lf.contexts.loginFile == "" {
		return errNoHome
	}
	o, err := r.options(impatient())
	if err != nil {
		return err
	}
	for _, e := range r.endpoints { // each of them, as one may be of another ledger
		c, err := client.New([]string{e}, o)
		if err != nil {
			return err
		}
		err = c.Ping(ctx)
		c.CloseIdleConnections()
		if err != nil {
			return err
		}
	}
	l.Key, l.KeyInClear = strings.TrimSpace(r.key), r.inClear
	for _, e := range r.endpoints {
		l.Endpoints = append(l.Endpoints, plainURL(e))
	}
	for _, f := range []struct {
		name string
		to   *string
	}{{r.files.CA, &l.CA}, {r.files.Cert, &l.Cert}, {r.files.Key, &l.CertKey}} {
		if f.name == "" {
			continue
		}
		b, err := os.ReadFile(f.name)
		if err != nil {
			return err
		}
		*f.to = string(b)
	}
	if err = lf.contexts.writeLogin(l, l.file); err == nil && lf.contexts.isInUse(l.Name) {
		err = lf.contexts.writeLogin(l, lf.contexts.loginFile)
	}
	if err != nil {
		return err
	}
	return lf.out.printResult(struct {
		Endpoints []string `json:"endpoints"`
		File      string   `json:"file"`
	}{l.Endpoints, l.file}, "%s: kept in %s", strings.Join(l.Endpoints, ", "), l.file)
}

func (cs *contextStore) writeLogin(l login, file string) error {
	text, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	if err := cs.env.fs.MkdirAll(filepath.Dir(file)); err != nil {
		return err
	}
	return writeFile(cs.env.fs, file, append(text, '\n'))
}

// logoutCmd implements scribe logout.
type logoutCmd struct {
	env      *environment
	contexts *contextStore
	out      *printer
	exit     *exitPolicy
}

func newLogoutCommand(env *environment, contexts *contextStore, out *printer, exit *exitPolicy) *cobra.Command {
	lc := &logoutCmd{env: env, contexts: contexts, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:     "logout",
		Short:   "Forget what scribe login has kept",
		Long:    `Logout removes what scribe login has kept on this machine. The key goes on to open the ledger: scribe key revoke ends it.`,
		Example: `  scribe logout`,
		Args:    cobra.NoArgs,
	}
	cmd.RunE = lc.run
	return cmd
}

func (lc *logoutCmd) run(*cobra.Command, []string) error {
	lc.exit.started = true
	done := "there was no login"
	if lc.contexts.loginFile != "" {
		switch err := lc.env.fs.Remove(lc.contexts.loginFile); {
		case err == nil:
			done = "forgotten"
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return lc.out.printResult(struct {
		Done string `json:"done"`
	}{done}, "%s", done)
}

// ownerOnly says that nobody but its owner can read or change a file.
func ownerOnly(info fs.FileInfo) bool {
	return runtime.GOOS == "windows" || info.Mode().Perm()&0o077 == 0
}
