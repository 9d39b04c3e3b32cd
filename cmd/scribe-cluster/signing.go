package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/signer"
)

// legacyKeyFile returns the file in which older versions kept the signing keys for all nodes. It
// returns "" if there is no such file, or if the environment may configure another.
func (o *options) legacyKeyFile() string {
	file := filepath.Join(o.data, signer.KeyFileName)
	if _, err := os.Stat(file); err != nil || slices.ContainsFunc(os.Environ(), choosesKey) {
		return ""
	}
	return file
}

// choosesKey reports whether an environment variable may configure the signing key.
func choosesKey(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	return value != "" && (name == "SCRIBE_CONFIG" || name == "SCRIBE_SIGNING_KEY_FILE")
}

// nodeDir returns the data directory of a node.
func (o *options) nodeDir(id int) string { return filepath.Join(o.data, fmt.Sprintf("node-%d", id)) }
