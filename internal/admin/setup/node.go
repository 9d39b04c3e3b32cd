package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const day = 24 * time.Hour

// A folder is a settings file together with the secrets that it names.
type folder struct {
	settings config.Config
	files    files
}

// newFolder returns what all nodes of a cluster have in common.
func newFolder(cluster string, stores Stores, masterKey []byte) folder {
	f := folder{settings: config.Default(), files: files{masterKeyFile: masterKey}}
	c := &f.settings
	c.Node.Portable = true
	c.Cluster.Name = cluster

	c.Tier.Backend = stores.Archive.Backend
	c.Tier.Dir = stores.Archive.Dir
	c.Tier.S3 = f.moveCredentials(stores.Archive.S3, "archive")

	c.Erasure.MasterKeyFile = masterKeyFile
	c.Erasure.Backend = stores.Keys.Backend
	c.Erasure.Dir = stores.Keys.Dir
	c.Erasure.S3 = f.moveCredentials(stores.Keys.S3, "key-store")
	return f
}

// moveCredentials puts a store's credentials into files of the folder, and returns the settings that
// name those files. The settings file thus has no secret, and can be shown and versioned.
func (f folder) moveCredentials(s config.S3, store string) config.S3 {
	if s.AccessKeyID == "" || s.SecretAccessKey == "" {
		return s // node.check reports half of a pair.
	}

	s.AccessKeyIDFile, s.SecretAccessKeyFile = store+"-s3.id", store+"-s3.key"
	f.files[s.AccessKeyIDFile] = []byte(s.AccessKeyID + "\n")
	f.files[s.SecretAccessKeyFile] = []byte(s.SecretAccessKey.Reveal() + "\n")
	s.AccessKeyID, s.SecretAccessKey = "", ""
	return s
}

// A node is the folder of one node, before it has its certificate.
type node struct {
	folder
	name string // of the certificate
	host string
}

// newNode returns a copy of f for the node with an ID and an address, which uses TLS on both ports.
func (f folder) newNode(name string, id uint64, address Address) *node {
	n := &node{folder: folder{settings: f.settings, files: maps.Clone(f.files)}, name: name, host: address.Host}
	c := &n.settings
	c.Node.ID = id
	c.Network = address.network()

	cert, key := name+".pem", name+"-key.pem"
	c.TLS.CertFile = cert
	c.TLS.KeyFile = key

	c.Cluster.TLS = "require"
	c.Cluster.TLSCAFile = CAFile
	c.Cluster.TLSCertFile = cert
	c.Cluster.TLSKeyFile = key
	return n
}

// formatSettings returns the node's settings file. It states the ID and the addresses even if they
// are the defaults, because an unset ID means any ID.
func (n *node) formatSettings() []byte {
	return n.settings.Format("node.id", "network.listen_addr", "network.raft_addr")
}

// check returns an error if the node would reject its settings.
func (n *node) check() error {
	readFile := func(path string) ([]byte, error) {
		name := filepath.Base(path)
		if name == SettingsFile {
			return n.formatSettings(), nil
		}
		if content, ok := n.files[name]; ok {
			return content, nil
		}
		return nil, fs.ErrNotExist
	}

	_, err := config.Load([]string{"--config", SettingsFile}, nil, readFile)
	if invalid, ok := errors.AsType[*config.Error](err); ok {
		// The source is a line of a file that the user has never seen.
		return fmt.Errorf("a node would reject its setting %s: %s", invalid.Key, invalid.Problem)
	}
	return err
}

// write creates the node's files in dir, with a certificate from ca.
func (n *node) write(dir string, ca *certs.Authority) error {
	n.files[SettingsFile] = n.formatSettings()
	n.files[CAFile] = ca.Bundle()
	if err := n.files.write(dir, privateModes); err != nil {
		return err
	}

	member := certs.Member{Ledger: n.settings.Cluster.Name, ID: n.settings.Node.ID}
	_, err := ca.WritingTo(dir).Issue(certs.Node, n.name, []string{n.host, member.String()}, certs.NodeDays*day, time.Now(), false)
	return err
}

// createAuthority creates the CA of a cluster in dir.
func createAuthority(dir, cluster string) (*certs.Authority, error) {
	now := time.Now()
	if _, err := certs.NewAuthority(dir, "Scribe Ledger CA of "+cluster, certs.AuthorityDays*day, now, false); err != nil {
		return nil, err
	}
	return certs.OpenAuthority(dir, now)
}
