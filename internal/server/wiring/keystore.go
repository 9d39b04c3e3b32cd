package wiring

import (
	"github.com/scribe-ledger/scribe/internal/security/masterkey"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A KeyStore is the configured key store with the source of its master keys.
type KeyStore struct {
	subject.Store
	Source *masterkey.Source
}

// NewKeyStore opens the source of master keys that c names, with the other options in o. It contacts
// neither the object store nor a key service. Any error is a *config.Error.
func NewKeyStore(c config.Erasure, objects objstore.Store, o masterkey.Options) (*KeyStore, error) {
	o.File, o.Command = c.MasterKeyFile, c.MasterKeyCommand
	source, err := masterkey.Open(o)
	if err != nil {
		setting := "erasure.master_key_file"
		if o.File == "" {
			setting = "erasure.master_key_command"
		}
		return nil, &config.Error{Source: "configuration", Key: setting, Problem: err.Error()}
	}
	store := subject.Store{Objects: objects, Master: source.Keys, KeyService: source, IsPrivate: c.IsPrivate()}
	return &KeyStore{store, source}, nil
}

// Options returns the store for the options of a node or an archive, or nil if k is nil.
func (k *KeyStore) Options() *subject.Store {
	if k == nil {
		return nil
	}
	return &k.Store
}

// Close stops calling the key service. k may be nil.
func (k *KeyStore) Close() {
	if k != nil {
		k.Source.Close()
	}
}
