package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// shareKey has all nodes sign checkpoints: it puts the private keys of the ledger into one file, for they go from node to node over TLS
// alone. A new ledger gets its key here. The file is empty for nodes that see to it themselves, as those of an older version did.
func (o *options) shareKey() (file string, err error) {
	if slices.ContainsFunc(os.Environ(), choosesKey) {
		return "", nil
	}
	file = filepath.Join(o.data, signer.KeyFileName)
	var keys []*sign.Key
	add := func(some []*sign.Key, err error) error {
		for _, k := range some {
			if !slices.ContainsFunc(keys, func(had *sign.Key) bool { return had.Secret() == k.Secret() }) {
				keys = append(keys, k)
			}
		}
		return err
	}
	if err := add(signer.ReadOwnKeyFile(vfs.NewOS(), o.data)); err != nil {
		return "", err
	}
	founded := false
	for id := 1; id <= o.nodes; id++ {
		dir := o.dir(id)
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			founded = true
		}
		if err := add(signer.ReadOwnKeyFile(vfs.NewOS(), dir)); err != nil {
			return "", err
		}
	}
	if len(keys) == 0 && founded {
		return "", nil
	}
	if len(keys) == 0 {
		key, err := sign.NewKey("scribe/"+strings.ToLower(rand.Text()), rand.Reader)
		if err != nil {
			return "", err
		}
		keys = append(keys, key)
	}
	return file, signer.WriteKeyFile(vfs.NewOS(), o.data, signer.KeyFileName, keys...)
}

// choosesKey says whether a variable may say what the nodes sign with.
func choosesKey(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	return value != "" && (name == "SCRIBE_CONFIG" || strings.HasPrefix(name, "SCRIBE_SIGNING_"))
}

// dir is the data directory of a node.
func (o *options) dir(id int) string { return filepath.Join(o.data, fmt.Sprintf("node-%d", id)) }
