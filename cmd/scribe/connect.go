package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// Environment variables for the access key and for the file that holds it. SCRIBE_KEY_FILE is
// unrelated: it names the private key of a client certificate.
const (
	keyEnv     = "SCRIBE_KEY"
	keyFromEnv = "SCRIBE_KEY_FROM"
)

// connector builds the client from the global flags, the environment and the saved login.
type connector struct {
	env      *environment
	contexts *contextStore

	// Values of the global flags.
	endpoint      string
	preferRegions string
	tls           certs.Files
	keyFrom       string
	keyInClear    bool

	resolved *target // cached by resolveTarget
}

// target holds the resolved connection settings. Flags take precedence over environment variables,
// which take precedence over the saved login.
type target struct {
	endpoints []string // empty means the client's default
	files     certs.Files
	bundle    *certs.Bundle // the contents of files; cached by readBundle
	key       string
	keyFile   string     // the file that key was read from, if a flag or variable names one
	keySaved  bool       // key is from the saved login
	inClear   bool       // allow sending the access key without TLS
	saved     savedLogin // the saved login, or the zero value if it does not cover the endpoints
}

// resolveTarget returns the connection settings, and caches them after the first call.
func (cn *connector) resolveTarget() (*target, error) {
	if cn.resolved != nil {
		return cn.resolved, nil
	}
	r, err := cn.explicitTarget()
	if err != nil {
		return nil, err
	}
	saved, err := cn.selectLogin(r)
	if err != nil {
		return nil, err
	}
	// Never send one ledger's saved credentials to another.
	if len(r.endpoints) == 0 || saved.coversEndpoints(r.endpoints) {
		r.saved = saved
		r.inClear = r.inClear || saved.KeyInClear
		r.key, r.keySaved = cmp.Or(r.key, saved.Key), r.key == ""
		if len(r.endpoints) == 0 {
			r.endpoints = saved.Endpoints
		}
	}
	if len(r.endpoints) == 0 && r.files != (certs.Files{}) {
		r.endpoints = []string{strings.Replace(client.DefaultEndpoint, "http:", "https:", 1)}
	}
	cn.resolved = r
	return r, nil
}

// addSchemes converts each HOST:PORT to a URL. The scheme defaults to http. It is https if
// certificates are given, if the port is 443, or if the saved login uses https.
func (r *target) addSchemes(saved savedLogin) {
	for i, e := range r.endpoints {
		e = strings.TrimRight(strings.TrimSpace(e), "/")
		host, port, _ := net.SplitHostPort(e)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			continue // already a URL, or something that the client rejects
		}
		e = net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
		r.endpoints[i] = "http://" + e
		if r.files != (certs.Files{}) || port == "443" || saved.coversEndpoints([]string{"https://" + e}) {
			r.endpoints[i] = "https://" + e
		}
	}
}

// connectionEnv reads an environment variable that holds a connection setting. --context overrides
// all such variables, because they may refer to another ledger.
func (cn *connector) connectionEnv(name string) string {
	if cn.contexts.contextName != "" {
		return ""
	}
	return cn.env.getenv(name)
}

// explicitTarget returns the settings from flags and environment variables only.
func (cn *connector) explicitTarget() (*target, error) {
	r := &target{inClear: cn.keyInClear, files: certs.Files{CA: cmp.Or(cn.tls.CA, cn.connectionEnv(caFileEnv)),
		Cert: cmp.Or(cn.tls.Cert, cn.connectionEnv(certFileEnv)), Key: cmp.Or(cn.tls.Key, cn.connectionEnv(keyFileEnv))}}
	if text := cmp.Or(cn.endpoint, cn.connectionEnv(endpointEnv)); text != "" {
		r.endpoints = strings.Split(text, ",")
	}
	var err error
	r.key, r.keyFile, err = cn.explicitKey()
	return r, err
}

// explicitKey returns the access key from a flag or an environment variable, and the file that
// holds it, if any.
func (cn *connector) explicitKey() (key, file string, err error) {
	from, key := cn.keyFrom, plaintext.Decode([]byte(cn.connectionEnv(keyEnv)))
	if from == "" {
		from = cn.connectionEnv(keyFromEnv)
		if from != "" && key != "" {
			return "", "", &usageError{keyEnv + " and " + keyFromEnv + " are both set; set only one of them"}
		}
	}
	switch from {
	case "":
		if words := strings.Fields(key); key != "" && (len(words) != 1 || !strings.HasPrefix(strings.ToLower(words[0]), "scribe_")) {
			return "", "", &usageError{keyEnv + " must be the access key itself, a single word that starts with scribe_; to name a key file, use " + keyFromEnv}
		}
		return key, "", nil
	case "-":
		b, err := readInterruptibly(cn.env.interrupted, func() ([]byte, error) { return io.ReadAll(io.LimitReader(cn.env.stdin, 4096)) })
		if err == nil && !cn.env.isTerminal(cn.env.stdin) {
			cn.env.stdin = consumedStdin{}
		}
		if key = plaintext.Decode(b); err == nil && strings.TrimSpace(key) == "" {
			err = errors.New("no access key on standard input; pipe the key in, or use --access-key-file FILE")
		}
		return key, "", err
	}
	key, err = readInterruptibly(cn.env.interrupted, func() (string, error) { return client.ReadKey(from) })
	return key, from, err
}

// consumedStdin replaces standard input after the access key has been read from it. Otherwise its
// EOF would be mistaken for an empty value.
type consumedStdin struct{}

func (consumedStdin) Read([]byte) (int, error) {
	return 0, &usageError{"already used for the access key, so it cannot also supply data; use --access-key-file FILE or " + keyEnv}
}

// clientOptions adds the access key and TLS settings to o.
func (r *target) clientOptions(o client.Options) (client.Options, error) {
	o.Key, o.KeyInClear = r.key, r.inClear
	// A certificate may be given without its key, because a renewed certificate may match the TLS
	// key in the saved login.
	if (r.files.Cert == "") != (r.files.Key == "") && (r.files.Cert == "" || r.saved.CertKey == "") {
		return o, &usageError{"--cert-file and --cert-key-file (" + certFileEnv + ", " + keyFileEnv + ") must be given together; " +
			"to give an access key, use --access-key-file"}
	}
	if r.files == (certs.Files{}) && !r.saved.hasTLS() {
		return o, nil
	}
	if slices.ContainsFunc(r.endpoints, isPlainHTTP) {
		return o, &usageError{"--ca-file, --cert-file and their variables require TLS, but an endpoint starts with " +
			"http://; use https://, or omit them"}
	}
	explicit, err := r.readBundle()
	if err != nil {
		return o, err
	}
	o.TLS, err = r.tlsConfig(r.saved.completeBundle(explicit))
	return o, err
}

// readBundle returns the TLS files that flags and variables name. It reads them only once, because
// they may be pipes.
func (r *target) readBundle() (certs.Bundle, error) {
	if r.bundle == nil {
		b, err := certs.ReadBundle(r.files)
		if err != nil {
			return b, err
		}
		r.bundle = &b
	}
	return *r.bundle, nil
}

// tlsConfig validates a bundle, and adds the remedy if the fault is in the saved login.
func (r *target) tlsConfig(b certs.Bundle) (*tls.Config, error) {
	config, err := b.Config()
	if wrong, ok := errors.AsType[*certs.Error](err); ok && wrong.File == r.saved.file {
		err = fmt.Errorf("%w; run scribe login again", err)
	}
	return config, err
}

func isPlainHTTP(endpoint string) bool {
	return strings.HasPrefix(strings.TrimSpace(endpoint), "http://")
}

// newClient returns a client for the ledger. If o has a source of access keys, the client uses it.
func (cn *connector) newClient(o client.Options) (*client.Client, error) {
	r, err := cn.resolveTarget()
	if err != nil {
		return nil, err
	}
	keySource := o.Credentials.Key
	if o, err = r.clientOptions(o); err != nil {
		return nil, err
	}
	if o.Credentials, err = r.followCredentials(o.TLS != nil, cn.noteCredentialChange); err != nil {
		return nil, err
	}
	if keySource != nil {
		o.Credentials.Key = keySource
	}
	o.Measure = true
	o.Regions = strings.Fields(strings.ReplaceAll(cmp.Or(cn.preferRegions, cn.connectionEnv(preferEnv)), ",", " "))
	o.Hint = cn.env.newHintPrinter()
	var warned sync.Once
	o.Ignored = func(names string) {
		warned.Do(func() {
			fmt.Fprintf(cn.env.stderr, "scribe: warning: the server does not support %s and ignored it\n", humanize.Line(names))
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

// noteCredentialChange warns if a change of the credentials' files has left them unusable.
func (cn *connector) noteCredentialChange(err error) {
	if err != nil {
		fmt.Fprintf(cn.env.stderr, "scribe: warning: keeping the current credentials: %s\n", humanize.Line(err.Error()))
	}
}

// selectLogin returns the context named by --context or its environment variable. Without a
// context, it returns the saved login. It is an error to give endpoints that are not in the
// context. The exception is that --endpoint overrides a context named by the environment variable.
//
// If the given endpoints override a login or context, it is not an error if that login or context
// cannot be read.
func (cn *connector) selectLogin(r *target) (l savedLogin, err error) {
	name := cmp.Or(cn.contexts.contextName, cn.env.getenv(contextEnv))
	isOverridden := len(r.endpoints) > 0
	if name == "" {
		l, err = cn.contexts.readLogin()
	} else {
		l, err = cn.contexts.readContext(name)
		isOverridden = cn.contexts.contextName == "" && cn.endpoint != ""
	}
	r.addSchemes(l)
	switch {
	case err != nil && isOverridden:
		if r.key == "" && r.files.Cert == "" { // the login may have held the only credentials
			fmt.Fprintf(cn.env.stderr, "scribe: warning: %s\n", humanize.Line(err.Error()))
		}
		return savedLogin{}, nil
	case err == nil && name != "" && !isOverridden && !l.coversEndpoints(r.endpoints):
		err = &usageError{"--endpoint or " + endpointEnv + " names a node that the context " + name + " does not include; use only one of the two"}
	}
	return l, err
}

// optionsAsFlags rewrites a message of package client for the command line.
var optionsAsFlags = strings.NewReplacer("Options.SignedAnswers", "--signed-answers", "Options.AnswerLog", "--answer-log",
	"Options.Verifiers", "--verifier-key", "set all_prefixes", "add --all-prefixes", "the option AllowIncomplete", "--allow-incomplete",
	"the option AcceptPlaintext", "--accept-plaintext")

// newHintPrinter returns a function for client.Options.Hint. It prints only the first hint about a query,
// and any warning about the answer log or about unreadable times and paths.
func (env *environment) newHintPrinter() func(text string) {
	var once sync.Once
	return func(text string) {
		if strings.HasPrefix(text, "Options.AnswerLog") || strings.HasPrefix(text, jsonfilter.WarningPrefix) {
			fmt.Fprintf(env.stderr, "scribe: warning: %s\n", humanize.Line(optionsAsFlags.Replace(text)))
			return
		}
		once.Do(func() { fmt.Fprintf(env.stderr, "scribe: hint: %s\n", humanize.Line(text)) })
	}
}

// namedURLs returns the endpoints, or the default endpoint if there are none.
func (r *target) namedURLs() []string {
	if len(r.endpoints) == 0 {
		return []string{client.DefaultEndpoint}
	}
	return r.endpoints
}

// canSendKey reports whether the access key may go to url. It may if the user has named url: in the
// endpoints, in the login or in the argument also. It may also if the user's own CA will verify the
// server's certificate.
//
// Being in the member list is not sufficient, because an operator can put any address there. Nor is
// a certificate that the system trusts, which anyone can get for a name of their own.
func (r *target) canSendKey(url string, also ...string) bool {
	url = normalizeURL(url)
	if strings.HasPrefix(url, "https://") && (r.files.CA != "" || r.saved.CA != "") {
		return true
	}
	return slices.ContainsFunc(slices.Concat(r.endpoints, r.saved.Endpoints, also), func(named string) bool {
		return normalizeURL(named) == url
	})
}
