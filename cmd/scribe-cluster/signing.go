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

// shareKey collects the ledger's signing keys into one file for all nodes, because nodes exchange
// signing keys only over TLS. For a new ledger, it generates the signing key. It returns "" if the
// nodes manage their own signing keys, as nodes of older versions did.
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
	hasData := false
	for id := 1; id <= o.nodes; id++ {
		dir := o.nodeDir(id)
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			hasData = true
		}
		if err := add(signer.ReadOwnKeyFile(vfs.NewOS(), dir)); err != nil {
			return "", err
		}
	}
	if len(keys) == 0 && hasData {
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

// choosesKey reports whether an environment variable may configure the signing key.
func choosesKey(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	return value != "" && (name == "SCRIBE_CONFIG" || strings.HasPrefix(name, "SCRIBE_SIGNING_"))
}

// nodeDir returns the data directory of a node.
func (o *options) nodeDir(id int) string { return filepath.Join(o.data, fmt.Sprintf("node-%d", id)) }
