package setup

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// The names of the folders and files.
const (
	SecretsDir = "secrets"
	PublicDir  = "public"

	SettingsFile = "scribe.toml"
	CAFile       = "ca.pem"
	AdminKeyFile = "admin-access.key"

	masterKeyFile   = "master.key"
	signingKeyFile  = "signing.key"
	verifierKeyFile = "ledger.pub"
)

// NodeDir returns the name of a member's folder, which is also that of its certificate.
func NodeDir(id uint64) string { return fmt.Sprintf("node%d", id) }

// files holds the content of a folder, by file name.
type files map[string][]byte

// modes holds the permissions of a folder and of its files, before the umask applies.
type modes struct{ dir, file fs.FileMode }

var (
	privateModes = modes{dir: 0o700, file: userfile.Private}
	publicModes  = modes{dir: 0o777, file: userfile.Public}
)

// write writes the files to dir, which it creates if necessary.
func (f files) write(dir string, m modes) error {
	if err := os.MkdirAll(dir, m.dir); err != nil {
		return err
	}

	for name, content := range f {
		target, err := userfile.Resolve(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if err := target.Replace(m.file, userfile.Bytes(content)); err != nil {
			return err
		}
	}
	return nil
}

// checkFolder returns an error if a node would reject its settings, or if dir exists. It is quick,
// so it precedes the checks of the stores.
func checkFolder(dir string, nodes ...*node) error {
	for _, n := range nodes {
		if err := n.check(); err != nil {
			return err
		}
	}

	if _, err := os.Lstat(dir); err == nil {
		return fmt.Errorf("%s already exists, and is never overwritten; name a new folder with --dir", dir)
	}
	return nil
}
