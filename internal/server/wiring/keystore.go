package wiring

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxMasterKeyFileBytes limits erasure.master_key_file. It fits over a thousand keys.
const maxMasterKeyFileBytes = 64 << 10

// A KeyStore is the configured key store with the content of the master key file.
type KeyStore struct {
	subject.Store
	file   string
	master atomic.Pointer[subject.MasterKeys]
}

// NewKeyStore reads the master key file, which c must name. It does not contact the object store.
// Any error is a *config.Error.
func NewKeyStore(c config.Erasure, objects objstore.Store) (*KeyStore, error) {
	k := &KeyStore{file: c.MasterKeyFile}
	k.Store = subject.Store{Objects: objects, Master: k.master.Load, IsPrivate: c.IsPrivate()}
	return k, k.Reload()
}

// Reload reads the master key file again. After an error, the previous keys stay in use.
func (k *KeyStore) Reload() error {
	content, err := readMasterKeyFile(k.file)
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

// readMasterKeyFile reads a file or a pipe.
func readMasterKeyFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxMasterKeyFileBytes+1))
	if len(content) > maxMasterKeyFileBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", name, maxMasterKeyFileBytes)
	}
	return content, err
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
