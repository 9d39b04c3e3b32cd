package main

import (
	"log/slog"
	"os"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/awskms"
	"github.com/scribe-ledger/scribe/internal/security/masterkey"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// openKeyStore opens the configured key store without contacting it, or returns nil if there is none.
// logger may be nil.
func openKeyStore(c config.Config, logger *slog.Logger) (*wiring.KeyStore, error) {
	if !c.Erasure.HasMasterKey() {
		return nil, nil
	}
	objects, err := objopen.Store(c.KeyStore(), objopen.Options{AwaitDir: c.Archive.ReadOnly, Parallel: objopen.KeyStoreParallel})
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "erasure." + c.Erasure.Backend, Problem: err.Error()}
	}
	return wiring.NewKeyStore(c.Erasure, objects, masterkey.Options{DecryptKMS: awskms.Decrypt, Logger: logger,
		MayProbe: c.Erasure.MasterKeyProbe != config.ProbeOff, ProbeInterval: c.Erasure.MasterKeyProbe})
}

// checkKeyStore validates the erasure settings. It does not consume a master key from a pipe, and does
// not call the key service.
func checkKeyStore(c config.Config) error {
	if reload.IsStream(c.Erasure.MasterKeyFile) {
		return nil
	}
	_, err := openKeyStore(c, nil)
	return err
}

// openKeyStore opens the process's key store, and starts to call the key service if there is one.
func (p *process) openKeyStore() (err error) {
	if p.keyStore, err = openKeyStore(p.config, p.logs.Logger); err != nil || p.keyStore == nil {
		return err
	}
	p.keyStore.Source.Start()
	return nil
}

// masterKeysLoaded returns a channel that receives a value after each load of the master keys.
func (p *process) masterKeysLoaded() <-chan struct{} {
	if p.keyStore == nil {
		return nil
	}
	return p.keyStore.Source.Loaded()
}

// reloadKeyStore loads the master keys again, and gives the key store the credentials in c.
func (p *process) reloadKeyStore(c config.Config) {
	if p.keyStore == nil {
		return
	}
	objopen.RenewCredentials(p.keyStore.Objects, c.KeyStore(), nil)
	if reload.IsStream(p.config.Erasure.MasterKeyFile) {
		return
	}
	err := p.keyStore.Source.Reload()
	p.recordReload("the master keys", err)
	if err != nil {
		p.logs.Error("cannot reload the master keys; keeping the current ones", "error", err)
		return
	}
	p.logs.recent.AddSecrets(p.config.Secrets(os.Environ(), diag.ReadSecrets))
}

// openBackupKeys opens the place of a backup's subject keys, with the endpoint and credentials of the
// backup. A restore uses it once, and its idle connections time out.
func (p *process) openBackupKeys(url string) (objstore.Store, error) {
	place, err := p.config.Tier.At(url)
	if err != nil {
		return nil, err
	}
	return objopen.Store(place, objopen.Options{Existing: true})
}
