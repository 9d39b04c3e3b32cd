package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/vfs"
)

// findLegacyKeyFile returns the key file that an older version gave to all nodes of this cluster. It
// returns "" if there is none, or if the environment may configure another. A new cluster has none:
// with the key of a single node in the same directory, it would sign a second history of that ledger.
func (o *options) findLegacyKeyFile(out io.Writer) (string, error) {
	if slices.ContainsFunc(os.Environ(), choosesKey) {
		return "", nil
	}
	isOurs, err := signer.HasLocalClusterKey(vfs.NewOS(), o.data)
	if err != nil || !isOurs {
		return "", err
	}
	file := filepath.Join(o.data, signer.KeyFileName)
	if _, err := os.Stat(filepath.Join(o.data, identity.FileName)); err == nil {
		fmt.Fprintf(out, "warning: this cluster shares %s with the single node in that directory, so a client that "+
			"verifies both may report a fork; for a cluster with its own key, use a new --data directory\n", file)
	}
	return file, nil
}

// choosesKey reports whether an environment variable may configure the signing key.
func choosesKey(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	return value != "" && (name == "SCRIBE_CONFIG" || name == "SCRIBE_SIGNING_KEY_FILE")
}

// nodeDir returns the data directory of a node.
func (o *options) nodeDir(id int) string { return filepath.Join(o.data, fmt.Sprintf("node-%d", id)) }
