package main

import (
	"cmp"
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
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// Variables for a key of the ledger: itself, or the file that holds it. SCRIBE_KEY_FILE is the private key of a certificate.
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

	resolved *reach // cached by resolveTarget
}

// reach is how this run gets to the ledger: by what flags say, then variables, then scribe login.
type reach struct {
	endpoints []string // none is the client's default
	files     certs.Files
	key       string
	inClear   bool  // the key may cross a network without TLS
	kept      login // what the login adds; the zero one for endpoints that it is not for
}

// reach finds out once how the ledger is reached.
func (cn *connector) resolveTarget() (*reach, error) {
	if cn.resolved != nil {
		return cn.resolved, nil
	}
	r, err := cn.explicitTarget()
	if err != nil {
		return nil, err
	}
	kept, err := cn.selectLogin(r)
	if err != nil {
		return nil, err
	}
	// What is kept of one ledger is shown to no other.
	if len(r.endpoints) == 0 || kept.isFor(r.endpoints) {
		r.kept = kept
		r.inClear = r.inClear || kept.KeyInClear
		r.key = cmp.Or(r.key, kept.Key)
		if len(r.endpoints) == 0 {
			r.endpoints = kept.Endpoints
		}
	}
	if len(r.endpoints) == 0 && r.files != (certs.Files{}) {
		r.endpoints = []string{strings.Replace(client.DefaultEndpoint, "http:", "https:", 1)}
	}
	cn.resolved = r
	return r, nil
}

// addSchemes makes a URL of each HOST:PORT: https where certificates are given or the login has it so, else http.
func (r *reach) addSchemes(kept login) {
	for i, e := range r.endpoints {
		e = strings.TrimRight(strings.TrimSpace(e), "/")
		host, port, _ := net.SplitHostPort(e)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			continue // a URL, or something that the client refuses
		}
		e = net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
		r.endpoints[i] = "http://" + e
		if r.files != (certs.Files{}) || port == "443" || kept.isFor([]string{"https://" + e}) {
			r.endpoints[i] = "https://" + e
		}
	}
}

// reachEnv reads a variable that says how a ledger is reached. --context comes before all of them: they may be another ledger's.
func (cn *connector) connectionEnv(name string) string {
	if cn.contexts.contextName != "" {
		return ""
	}
	return cn.env.getenv(name)
}

// named is what flags and variables say.
func (cn *connector) explicitTarget() (*reach, error) {
	r := &reach{inClear: cn.keyInClear, files: certs.Files{CA: cmp.Or(cn.tls.CA, cn.connectionEnv(caFileEnv)),
		Cert: cmp.Or(cn.tls.Cert, cn.connectionEnv(certFileEnv)), Key: cmp.Or(cn.tls.Key, cn.connectionEnv(keyFileEnv))}}
	if text := cmp.Or(cn.endpoint, cn.connectionEnv(endpointEnv)); text != "" {
		r.endpoints = strings.Split(text, ",")
	}
	var err error
	r.key, err = cn.explicitKey()
	return r, err
}

// namedKey is the key that a flag or a variable gives.
func (cn *connector) explicitKey() (string, error) {
	from, key := cn.keyFrom, cn.connectionEnv(keyEnv)
	if from == "" {
		from = cn.connectionEnv(keyFromEnv)
		if from != "" && key != "" {
			return "", &usageError{keyEnv + " and " + keyFromEnv + " are both set: set only one of them"}
		}
	}
	switch from {
	case "":
		if words := strings.Fields(key); key != "" && (len(words) != 1 || !strings.HasPrefix(strings.ToLower(words[0]), "scribe_")) {
			return "", &usageError{keyEnv + " is the key itself, a single word that begins with scribe_; the file that holds it goes into " + keyFromEnv}
		}
		return key, nil
	case "-":
		b, err := await(cn.env.interrupted, func() ([]byte, error) { return io.ReadAll(io.LimitReader(cn.env.stdin, 4096)) })
		if err == nil && !cn.env.isTerminal(cn.env.stdin) {
			cn.env.stdin = spentInput{}
		}
		if err == nil && strings.TrimSpace(string(b)) == "" {
			err = errors.New("there is no key on standard input")
		}
		return string(b), err
	}
	return await(cn.env.interrupted, func() (string, error) { return client.ReadKey(from) })
}

// spentInput is standard input once the key has been read from it. Its end would pass for an empty value.
type spentInput struct{}

func (spentInput) Read([]byte) (int, error) {
	return 0, &usageError{"it has held the key, and cannot hold data too; use --key-from FILE or " + keyEnv}
}

// options adds to a client's options what it takes to get there.
func (r *reach) options(o client.Options) (client.Options, error) {
	o.Key, o.KeyInClear = r.key, r.inClear
	if (r.files.Cert == "") != (r.files.Key == "") {
		return o, &usageError{"--cert-file and --key-file (" + certFileEnv + ", " + keyFileEnv + ") go together: give both or none; " +
			"a key of the ledger is given by --key-from"}
	}
	if r.files == (certs.Files{}) && !r.kept.secure() {
		return o, nil
	}
	if slices.ContainsFunc(r.endpoints, isPlain) {
		return o, &usageError{"--ca-file, --cert-file and their variables are for TLS, and an endpoint begins with http://; " +
			"use https://, or leave them away"}
	}
	var err error
	if o.TLS, err = certs.ClientConfig(r.files); err != nil {
		return o, err
	}
	kept, err := r.kept.config()
	if err != nil {
		return o, err
	}
	if r.files.CA == "" {
		o.TLS.RootCAs = kept.RootCAs
	}
	if r.files.Cert == "" {
		o.TLS.Certificates = kept.Certificates
	}
	return o, nil
}

func isPlain(endpoint string) bool { return strings.HasPrefix(strings.TrimSpace(endpoint), "http://") }

// client makes a client of the ledger.
func (cn *connector) newClient(o client.Options) (*client.Client, error) {
	r, err := cn.resolveTarget()
	if err != nil {
		return nil, err
	}
	if o, err = r.options(o); err != nil {
		return nil, err
	}
	o.Measure = true
	o.Regions = strings.Fields(strings.ReplaceAll(cmp.Or(cn.preferRegions, cn.connectionEnv(preferEnv)), ",", " "))
	var warned sync.Once
	o.Ignored = func(names string) {
		warned.Do(func() {
			fmt.Fprintf(cn.env.stderr, "scribe: warning: the server does not know %s, and has ignored it\n", humanize.Line(names))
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

// chosenLogin is the context that a flag or the variable names, else the login. Endpoints of another ledger contradict a context,
// unless a flag names them and only the variable names the context.
func (cn *connector) selectLogin(r *reach) (login, error) {
	name := cmp.Or(cn.contexts.contextName, cn.env.getenv(contextEnv))
	if name == "" {
		l, err := cn.contexts.readLogin()
		r.addSchemes(l)
		return l, err
	}
	l, err := cn.contexts.readContext(name)
	r.addSchemes(l)
	if err == nil && !l.isFor(r.endpoints) && (cn.contexts.contextName != "" || cn.endpoint == "") {
		err = &usageError{"--endpoint or " + endpointEnv + " names a node that the context " + name + " does not have: give one of the two"}
	}
	return l, err
}
