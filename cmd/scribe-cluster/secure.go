package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// lifetime is the validity period of the CA and of the certificates, which are reissued at each
// start.
const lifetime = 365 * 24 * time.Hour

// createCredentials generates the TLS certificates and the first access key.
func (o *options) createCredentials() error {
	dir := filepath.Join(o.data, "certs")
	now := time.Now()
	if _, err := os.Stat(filepath.Join(dir, "ca.pem")); errors.Is(err, fs.ErrNotExist) {
		if _, err := certs.NewAuthority(dir, "Scribe Ledger, local cluster", lifetime, now, false); err != nil {
			return err
		}
	}
	ca, err := certs.OpenAuthority(dir, now)
	if err != nil {
		return err
	}
	for id := 1; id <= o.nodes; id++ {
		hosts := []string{"127.0.0.1", "localhost", certs.Member{Ledger: "local", ID: uint64(id)}.String()}
		if _, err := ca.Issue(certs.Node, nodeName(id), hosts, lifetime, now, true); err != nil {
			return err
		}
	}
	o.tls.CA = cmp.Or(o.tls.CA, filepath.Join(dir, "ca.pem"))
	o.adminKey = o.keyFile()
	if _, err := os.Stat(o.adminKey); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(o.adminKey, []byte(client.DrawSecret()+"\n"), 0o600)
}

// keyFile returns the path of the admin access key of a cluster started with --secure.
func (o *options) keyFile() string { return filepath.Join(o.data, "admin.key") }

func nodeName(id int) string { return fmt.Sprintf("node-%d", id) }

// secureEnv returns the environment that makes a node use the generated credentials.
func (o *options) secureEnv(id int) []string {
	file := func(name string) string { return filepath.Join(o.data, "certs", name) }
	cert, key := file(nodeName(id)+".pem"), file(nodeName(id)+"-key.pem")
	return []string{"SCRIBE_TLS_CERT_FILE=" + cert, "SCRIBE_TLS_KEY_FILE=" + key, "SCRIBE_CLUSTER_TLS=require",
		"SCRIBE_CLUSTER_TLS_CA_FILE=" + file("ca.pem"), "SCRIBE_CLUSTER_TLS_CERT_FILE=" + cert, "SCRIBE_CLUSTER_TLS_KEY_FILE=" + key,
		"SCRIBE_ACCESS_ADMIN_KEY_FILE=" + o.adminKey}
}
