package setup

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/deploy/prometheus"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sign"
)

var (
	//go:embed secrets.txt
	secretsNote []byte
	//go:embed prometheus.yml.tmpl
	prometheusTemplate string
)

// originLetters is the length of an origin's random part. Two clusters with one name, such as a
// trial and its successor, must not look like two histories of one ledger.
const originLetters = 12

// A Cluster describes a new cluster.
type Cluster struct {
	Name   string
	Nodes  []Address // the first members, whose IDs start at 1
	Stores Stores

	SkipsStoreCheck bool
}

// Write creates dir, with a folder for each node, the secrets folder and the public folder.
func (c Cluster) Write(ctx context.Context, dir string) error {
	if err := c.check(); err != nil {
		return err
	}

	origin := c.Name + "/" + strings.ToLower(rand.Text()[:originLetters])
	signingKey, err := sign.NewKey(origin, rand.Reader)
	if err != nil {
		return err
	}
	masterKey := subject.NewMasterKey()

	secrets := newFolder(c.Name, c.Stores, masterKey)
	secrets.files[AdminKeyFile] = []byte(client.DrawSecret() + "\n")
	secrets.files[signingKeyFile] = []byte(signingKey.Secret())

	nodes := c.listFirstMembers(secrets)
	if err := checkFolder(dir, nodes...); err != nil {
		return err
	}
	if !c.SkipsStoreCheck {
		if err := c.Stores.check(ctx); err != nil {
			return err
		}
	}

	return userfile.CreateTree(dir, func(draft string) error {
		verifierKey := []byte(signingKey.Verifier() + "\n")
		ca, err := c.writeSecrets(filepath.Join(draft, SecretsDir), secrets, verifierKey)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if err := n.write(filepath.Join(draft, n.name), ca); err != nil {
				return err
			}
		}
		return c.writePublic(filepath.Join(draft, PublicDir), ca, verifierKey)
	})
}

func (c Cluster) check() error {
	if len(c.Nodes) == 0 || len(c.Nodes) > bootstrap.MaxInitialMembers {
		return fmt.Errorf("a new cluster has 1 to %d nodes, but %d are listed", bootstrap.MaxInitialMembers, len(c.Nodes))
	}
	if err := certs.CheckLedgerName(c.Name); err != nil {
		return err
	}
	return checkDistinct(c.Nodes)
}

// listFirstMembers returns the nodes that bootstrap the cluster. Each has the files of common.
func (c Cluster) listFirstMembers(common folder) []*node {
	peers := make([]config.Peer, len(c.Nodes))
	for i, address := range c.Nodes {
		peers[i] = config.Peer{ID: uint64(i + 1), RaftAddr: address.raft()}
	}

	nodes := make([]*node, len(c.Nodes))
	for i, peer := range peers {
		n := common.newNode(NodeDir(peer.ID), peer.ID, c.Nodes[i])
		n.settings.Cluster.Initial = peers
		n.settings.Access.AdminKeyFile = AdminKeyFile
		n.settings.Signing.KeyFile = signingKeyFile
		nodes[i] = n
	}
	return nodes
}

// writeSecrets creates the secrets folder and the CA in it.
func (c Cluster) writeSecrets(dir string, secrets folder, verifierKey []byte) (*certs.Authority, error) {
	secrets.settings.Cluster.Join = strings.Join(c.listHTTPAddrs(), ",")
	secrets.files[SettingsFile] = secrets.settings.Format()
	secrets.files[verifierKeyFile] = verifierKey
	secrets.files["README.txt"] = secretsNote
	if err := secrets.files.write(dir, privateModes); err != nil {
		return nil, err
	}
	return createAuthority(dir, c.Name)
}

// writePublic creates the folder for clients and Prometheus.
func (c Cluster) writePublic(dir string, ca *certs.Authority, verifierKey []byte) error {
	var scrape bytes.Buffer
	err := template.Must(template.New("").Parse(prometheusTemplate)).Execute(&scrape,
		map[string]any{"Cluster": c.Name, "Targets": c.listHTTPAddrs()})
	if err != nil {
		return err
	}

	public := files{
		CAFile:           ca.Bundle(),
		verifierKeyFile:  verifierKey,
		"prometheus.yml": scrape.Bytes(),
		"alerts.yml":     []byte(prometheus.AlertRules),
	}
	return public.write(dir, publicModes)
}

func (c Cluster) listHTTPAddrs() []string {
	addrs := make([]string, len(c.Nodes))
	for i, address := range c.Nodes {
		addrs[i] = address.HTTP()
	}
	return addrs
}
