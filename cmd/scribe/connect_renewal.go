package main

import (
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// followCredentials returns a source that rereads the files and the saved login that the target's
// credentials came from. report receives the outcome of each change.
func (r *target) followCredentials(usesTLS bool, report func(error)) (source client.CredentialSource, err error) {
	if (r.keySaved && r.key != "") || (r.keyFile != "" && !reload.IsStream(r.keyFile)) {
		key, err := reload.NewValue(r.key, r.rereadKey, func(key string) (string, error) { return key, nil }, report)
		if err != nil {
			return source, err
		}
		source.Key = key.Get
	}
	if !usesTLS {
		return source, nil
	}
	explicit, err := r.readBundle()
	if err != nil {
		return source, err
	}
	config, err := reload.NewValue(r.saved.completeBundle(explicit), func() (certs.Bundle, error) { return r.rereadBundle(explicit) },
		r.tlsConfig, report)
	source.TLS = config.Get
	return source, err
}

// rereadKey returns the current access key. It rejects a changed key that is incomplete.
func (r *target) rereadKey() (key string, err error) {
	file := r.keyFile
	if r.keySaved {
		var l savedLogin
		l, err = r.rereadLogin()
		key, file = l.Key, r.saved.file
	} else {
		key, err = client.ReadKey(file)
	}
	if err != nil || key == r.key {
		return key, err
	}
	if _, err := access.HashSecret(key); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return key, nil
}

// rereadBundle returns the current TLS files, completed from the login as at the start.
func (r *target) rereadBundle(explicit certs.Bundle) (certs.Bundle, error) {
	b, err := explicit.Reread()
	if err != nil || r.saved.completeBundle(b) == b {
		return b, err
	}
	l, err := r.rereadLogin()
	return l.completeBundle(b), err
}

// rereadLogin returns the current login, provided that it is still for the target's endpoints.
func (r *target) rereadLogin() (savedLogin, error) {
	l, err := readLoginFile(r.saved.file, "run scribe login again")
	if err == nil && !l.coversEndpoints(r.endpoints) {
		return savedLogin{}, fmt.Errorf("the login in %s was removed, or is now for other endpoints", r.saved.file)
	}
	return l, err
}
