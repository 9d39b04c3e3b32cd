package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// Secrets is the secrets folder of an existing cluster.
type Secrets struct {
	dir       string
	settings  config.Config
	masterKey []byte
}

// OpenSecrets reads the secrets folder in dir. It ignores the variables that set a node's settings.
func OpenSecrets(dir string) (*Secrets, error) {
	settingsFile := filepath.Join(dir, SettingsFile)
	if _, err := os.Stat(settingsFile); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no %s; --secrets takes the folder %s that scribe init has written", dir, SettingsFile, SecretsDir)
	}
	settings, err := config.LoadOwnStores([]string{"SCRIBE_CONFIG=" + settingsFile}, config.ReadFile)
	if err != nil {
		return nil, err
	}

	masterKey, err := config.ReadFile(filepath.Join(dir, masterKeyFile))
	if err != nil {
		return nil, err
	}
	return &Secrets{dir: dir, settings: settings, masterKey: masterKey}, nil
}

// Stores returns the cluster's own stores.
func (s *Secrets) Stores() Stores { return StoresOf(s.settings) }

// WriteMember creates dir as the folder of a node that joins the cluster. The node receives the
// signing key from the members, who may have rotated the one in the secrets folder.
func (s *Secrets) WriteMember(dir string, id uint64, address Address) error {
	if s.settings.Cluster.Join == "" {
		return fmt.Errorf("%s lacks cluster.join; set it to the HTTP addresses of the members", filepath.Join(s.dir, SettingsFile))
	}
	ca, err := certs.OpenAuthority(s.dir, time.Now())
	if err != nil {
		return err
	}
	joinKey, err := config.ReadFile(filepath.Join(s.dir, AdminKeyFile))
	if err != nil {
		return err
	}

	n := newFolder(s.settings.Cluster.Name, s.Stores(), s.masterKey).newNode(NodeDir(id), id, address)
	n.settings.Cluster.Join = s.settings.Cluster.Join
	n.settings.Cluster.JoinKeyFile = AdminKeyFile
	n.files[AdminKeyFile] = joinKey

	if err := checkFolder(dir, n); err != nil {
		return err
	}
	return userfile.CreateTree(dir, func(draft string) error { return n.write(draft, ca) })
}
