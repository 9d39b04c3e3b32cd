package main

import (
	"context"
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
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/vfs"
)

// savedLogin holds the address of a ledger and the credentials for it. It is stored as JSON in a
// file that only its owner can read.
type savedLogin struct {
	Name       string   `json:"name,omitempty"` // set for a context
	Endpoints  []string `json:"endpoints"`
	CA         string   `json:"ca,omitempty"` // CA, Cert and CertKey are PEM-encoded
	Cert       string   `json:"cert,omitempty"`
	CertKey    string   `json:"cert_key,omitempty"`
	Key        string   `json:"key,omitempty"`
	KeyInClear bool     `json:"key_in_clear,omitempty"`
	// CertFile and CertKeyFile are the files that Cert and CertKey were copied from.
	CertFile    string `json:"cert_file,omitempty"`
	CertKeyFile string `json:"cert_key_file,omitempty"`

	file string
}

// coversEndpoints reports whether all of the given endpoints belong to the login.
func (l *savedLogin) coversEndpoints(endpoints []string) bool {
	return len(l.Endpoints) > 0 && !slices.ContainsFunc(endpoints, func(e string) bool { return !slices.Contains(l.Endpoints, normalizeURL(e)) })
}

// normalizeURL returns endpoint in the form that a login stores.
func normalizeURL(endpoint string) string {
	endpoint = strings.TrimRight(strings.TrimSpace(endpoint), "/")
	if u, err := url.Parse(endpoint); err == nil {
		u.Host = strings.ToLower(u.Host)
		return u.String()
	}
	return endpoint
}

// hasTLS reports whether the login has a CA or a client certificate.
func (l *savedLogin) hasTLS() bool { return l.CA != "" || l.Cert != "" }

// completeBundle returns b with each missing part taken from the login. Parts that b overrides are
// never validated, so they may have expired.
func (l *savedLogin) completeBundle(b certs.Bundle) certs.Bundle {
	if b.Names.CA == "" && l.CA != "" {
		b.Names.CA, b.CA = l.file, l.CA
	}
	if b.Names.Cert == "" && l.Cert != "" {
		b.Names.Cert, b.Cert = l.file, l.Cert
		if renewed, ok := l.findRenewedCertificate(); ok {
			b.Cert, b.Names.Key, b.Key = renewed.Cert, l.file, renewed.Key
		}
	}
	if b.Names.Key == "" && b.Names.Cert != "" {
		b.Names.Key, b.Key = l.file, l.CertKey
	}
	return b
}

// findRenewedCertificate returns the files that the login's certificate was copied from, if they
// now hold its successor. Any other contents may be meant for another ledger.
func (l *savedLogin) findRenewedCertificate() (certs.Bundle, bool) {
	b, err := certs.Bundle{Names: certs.Files{Cert: l.CertFile, Key: l.CertKeyFile}}.Reread()
	return b, err == nil && b.Renews(l.Cert)
}

// readLogin returns the saved login, or the zero value if there is none.
func (cs *contextStore) readLogin() (savedLogin, error) {
	return readLoginFile(cs.loginFile, "run scribe login again, or scribe logout")
}

func readLoginFile(name, remedy string) (savedLogin, error) {
	l := savedLogin{file: name}
	if l.file == "" {
		return l, nil
	}
	info, err := os.Stat(l.file)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	wrong := func(problem string) (savedLogin, error) {
		return savedLogin{}, fmt.Errorf("the login in %s %s; %s", l.file, problem, remedy)
	}
	switch {
	case err != nil:
		return wrong("cannot be read: " + err.Error())
	case !isOwnerOnly(info):
		return wrong(fmt.Sprintf("is accessible to other users (mode %04o)", info.Mode().Perm()))
	case info.Size() > maxSettingsBytes:
		return wrong("is too large")
	}
	b, err := readLimited(l.file, maxSettingsBytes)
	if err != nil {
		return wrong("cannot be read: " + err.Error())
	}
	if json.Unmarshal([]byte(plaintext.Decode(b)), &l) != nil || len(l.Endpoints) == 0 { // the JSON error could reveal part of a secret
		return wrong("is corrupt")
	}
	return l, nil
}

func newLoginCommand(contexts *contextStore, flow *loginFlow) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "login [URL[,URL...]]",
		Short: "Save a ledger's address, certificates and access key",
		Long: `Login checks that a ledger is reachable and saves the connection settings for
later commands: the URLs, CA, client certificate and access key given by flags
and environment variables. On a terminal, it prompts for the access key if none
is given; an unprotected ledger needs none. The settings are saved in one file
in your configuration directory, with mode 0600.

Flags and environment variables override the saved settings. The saved
credentials are sent only to the saved URLs, so list every node that you use.
A client certificate that is renewed in the same files replaces the saved one.`,
		Example: `  scribe login 127.0.0.1:8001
  scribe login https://10.0.0.1:8001,https://10.0.0.2:8001 --ca-file certs/ca.pem
  scribe login https://ledger.example.com --access-key-file alice-access.key
  pass show ledger | scribe login https://ledger.example.com --access-key-file -`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return flow.promptAndLogIn(cmd.Context(), savedLogin{file: contexts.loginFile}, args)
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

// promptAndLogIn fills in the login l and saves it. The settings come from flags, environment
// variables, the URLs in args and terminal prompts.
func (lf *loginFlow) promptAndLogIn(ctx context.Context, l savedLogin, args []string) error {
	if lf.contexts.contextName != "" {
		return &usageError{"--context refers to a ledger that is already saved; run scribe context use to make it the login"}
	}
	if len(args) > 0 {
		if lf.conn.endpoint != "" {
			return &usageError{"the URL is given both as an argument and with --endpoint"}
		}
		lf.conn.endpoint = args[0]
	}
	r, err := lf.conn.explicitTarget()
	if err != nil {
		return err
	}
	lf.exit.started = true
	r.addSchemes(savedLogin{})
	if len(r.endpoints) == 0 {
		r.endpoints = []string{client.DefaultEndpoint}
	}
	if r.key == "" {
		if r.key, err = lf.prompt.promptSecret("Access key (leave empty for an unprotected ledger): "); err != nil {
			return err
		}
	}
	return lf.logIn(ctx, l, r)
}

func (lf *loginFlow) logIn(ctx context.Context, l savedLogin, r *target) error {
	if lf.contexts.loginFile == "" {
		return errNoHome
	}
	o, err := r.clientOptions(quickOptions())
	if err != nil {
		return err
	}
	for _, e := range r.endpoints { // check each one, because it could belong to another ledger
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
		l.Endpoints = append(l.Endpoints, normalizeURL(e))
	}
	b, err := r.readBundle()
	if err != nil {
		return err
	}
	l.CA, l.Cert, l.CertKey = plaintext.Decode([]byte(b.CA)), plaintext.Decode([]byte(b.Cert)), plaintext.Decode([]byte(b.Key))
	if l.Cert != "" && !reload.IsStream(r.files.Cert) && !reload.IsStream(r.files.Key) {
		l.CertFile, _ = filepath.Abs(r.files.Cert) // without a path, only the copy is used
		l.CertKeyFile, _ = filepath.Abs(r.files.Key)
	}
	if err := lf.contexts.saveLogin(l); err != nil {
		return err
	}
	if l.file == lf.contexts.loginFile {
		lf.contexts.warnIfOverridden(l, "the login")
	}
	return lf.out.printResult(struct {
		Endpoints []string `json:"endpoints"`
		File      string   `json:"file"`
	}{l.Endpoints, l.file}, "%s: kept in %s", strings.Join(l.Endpoints, ", "), l.file)
}

// warnIfOverridden names each environment variable that directs later commands away from l.
func (cs *contextStore) warnIfOverridden(l savedLogin, description string) {
	warn := func(variable string) {
		fmt.Fprintf(cs.env.stderr, "scribe: %s is set and overrides %s; unset it\n", variable, description)
	}
	if name := cs.env.getenv(contextEnv); name != "" && name != l.Name {
		warn(contextEnv)
	}
	if text := cs.env.getenv(endpointEnv); text != "" {
		r := target{endpoints: strings.Split(text, ",")}
		r.addSchemes(l)
		if !l.coversEndpoints(r.endpoints) {
			warn(endpointEnv)
		}
	}
}

// saveLogin writes a login to its file, and also to the login file if it is the context in use.
func (cs *contextStore) saveLogin(l savedLogin) error {
	if err := cs.writeLogin(l, l.file); err != nil {
		return err
	}
	if l.file != cs.loginFile && cs.isInUse(l.Name) {
		return cs.writeLogin(l, cs.loginFile)
	}
	return nil
}

// replaceKey replaces the access key old with key in the login and in each context, provided that
// they are for the given endpoints. It leaves the others alone, because another ledger, such as a
// restored one, may still accept the old key.
func (cs *contextStore) replaceKey(endpoints []string, old, key string) error {
	replace := func(l savedLogin, err error) error {
		if err != nil || l.Key != old || !l.coversEndpoints(endpoints) {
			return nil // a login that cannot be read is reported when it is used
		}
		l.Key = key
		return cs.writeLogin(l, l.file)
	}
	names, err := cs.listNames()
	for _, name := range names {
		err = errors.Join(err, replace(cs.readContext(name)))
	}
	return errors.Join(err, replace(cs.readLogin()))
}

func (cs *contextStore) writeLogin(l savedLogin, file string) error {
	text, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	if err := vfs.Portable(cs.env.fs).MkdirAll(filepath.Dir(file)); err != nil {
		return err
	}
	return userfile.WritePrivate(file, append(text, '\n'))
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
		Use:   "logout",
		Short: "Remove the saved login",
		Long: `Logout removes the settings that scribe login saved on this machine. The access
key stays valid; use scribe key revoke to revoke it.`,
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
		target, _ := userfile.Resolve(lc.contexts.loginFile) // An unusable link can still be removed.
		switch err := lc.env.fs.Remove(lc.contexts.loginFile); {
		case err == nil:
			if target.Exists() && target.Path != lc.contexts.loginFile {
				// Other users or machines may share the file.
				fmt.Fprintf(lc.env.stderr, "scribe: warning: removed only a link; the login is still in %s\n", target.Path)
			}
			done = "forgotten"
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return lc.out.printResult(struct {
		Done string `json:"done"`
	}{done}, "%s", done)
}

// isOwnerOnly reports whether only the file's owner can access it.
func isOwnerOnly(info fs.FileInfo) bool {
	return runtime.GOOS == "windows" || info.Mode().Perm()&0o077 == 0
}
