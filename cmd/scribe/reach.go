package main

import (
	"cmp"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// Variables for a key of the ledger: itself, or the file that holds it. SCRIBE_KEY_FILE is the private key of a certificate.
const (
	keyEnv     = "SCRIBE_KEY"
	keyFromEnv = "SCRIBE_KEY_FROM"
)

// reach is how this run gets to the ledger: by what flags say, then variables, then scribe login.
type reach struct {
	endpoints []string // none is the client's default
	files     certs.Files
	key       string
	inClear   bool  // the key may cross a network without TLS
	kept      login // what the login adds; the zero one for endpoints that it is not for
}

// reach finds out once how the ledger is reached.
func (a *app) reach() (*reach, error) {
	if a.reached != nil {
		return a.reached, nil
	}
	r, err := a.named()
	if err != nil {
		return nil, err
	}
	kept, err := a.chosenLogin(r)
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
	a.reached = r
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
func (a *app) reachEnv(name string) string {
	if a.contextName != "" {
		return ""
	}
	return a.getenv(name)
}

// named is what flags and variables say.
func (a *app) named() (*reach, error) {
	r := &reach{inClear: a.keyInClear, files: certs.Files{CA: cmp.Or(a.tls.CA, a.reachEnv(caFileEnv)),
		Cert: cmp.Or(a.tls.Cert, a.reachEnv(certFileEnv)), Key: cmp.Or(a.tls.Key, a.reachEnv(keyFileEnv))}}
	if text := cmp.Or(a.endpoint, a.reachEnv(endpointEnv)); text != "" {
		r.endpoints = strings.Split(text, ",")
	}
	var err error
	r.key, err = a.namedKey()
	return r, err
}

// namedKey is the key that a flag or a variable gives.
func (a *app) namedKey() (string, error) {
	from, key := a.keyFrom, a.reachEnv(keyEnv)
	if from == "" {
		from = a.reachEnv(keyFromEnv)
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
		b, err := await(a.interrupted, func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.stdin, 4096)) })
		if err == nil && !a.isTerminal(a.stdin) {
			a.stdin = spentInput{}
		}
		if err == nil && strings.TrimSpace(string(b)) == "" {
			err = errors.New("there is no key on standard input")
		}
		return string(b), err
	}
	return await(a.interrupted, func() (string, error) { return client.ReadKey(from) })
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
