package wiring

import (
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A KeyStore is the configured key store with the content of the master key file.
type KeyStore struct {
	subject.Store
	file     string
	readFile func(string) ([]byte, error)
	master   atomic.Pointer[subject.MasterKeys]
}

// NewKeyStore reads the master key file, which c must name. It sends no request to objects. Any error
// is a *config.Error.
func NewKeyStore(c config.Erasure, objects objstore.Store, readFile func(string) ([]byte, error)) (*KeyStore, error) {
	k := &KeyStore{file: c.MasterKeyFile, readFile: readFile}
	k.Store = subject.Store{Objects: objects, Master: k.master.Load, IsPrivate: c.IsPrivate()}
	return k, k.Reload()
}

// Reload reads the master key file again. After an error, the previous keys stay in use.
func (k *KeyStore) Reload() error {
	content, err := k.readFile(k.file)
	if err != nil {
		return masterKeyError(fmt.Sprintf("cannot be read: %v", err))
	}
	keys, err := subject.ParseMasterKeys(content)
	if err != nil {
		return masterKeyError(fmt.Sprintf("%s: %v", k.file, err))
	}
	k.master.Store(keys)
	return nil
}

func masterKeyError(problem string) error {
	return &config.Error{Source: "configuration", Key: "erasure.master_key_file", Problem: problem}
}

// Options returns the store for the options of a node or an archive, or nil if k is nil.
func (k *KeyStore) Options() *subject.Store {
	if k == nil {
		return nil
	}
	return &k.Store
}
