package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A corporateCA is a general-purpose CA whose certificates name no ledger or node.
type corporateCA struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCorporateCA(t *testing.T, name string) *corporateCA {
	c := &corporateCA{t: t}
	c.cert = &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	c.cert.Raw, c.key = c.sign(c.cert)
	return c
}

func (c *corporateCA) sign(x *x509.Certificate) ([]byte, *ecdsa.PrivateKey) {
	c.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	by := c.key
	if by == nil {
		by = key
	}
	der, err := x509.CreateCertificate(rand.Reader, x, c.cert, key.Public(), by)
	if err != nil {
		c.t.Fatal(err)
	}
	return der, key
}

// pem returns the CA certificate.
func (c *corporateCA) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})
}

// issue creates a server certificate for the wildcard name that all nodes share.
func (c *corporateCA) issue(p *peerCredentials, lifetime time.Duration) {
	c.t.Helper()
	der, key := c.sign(&x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), DNSNames: []string{"*.ledger.test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		c.t.Fatal(err)
	}
	p.write("key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	p.write("cert.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// peerCredentials is the directory with one node's certificate, TLS key, CA file and cluster
// secrets.
type peerCredentials struct {
	t   *testing.T
	dir string
}

func (p *peerCredentials) write(name string, data []byte) {
	p.t.Helper()
	name = filepath.Join(p.dir, name)
	if err := os.WriteFile(name+".new", data, 0o600); err != nil {
		p.t.Fatal(err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		p.t.Fatal(err)
	}
}

func (p *peerCredentials) writeSecrets(lines ...string) {
	p.write("secret", []byte(strings.Join(lines, "\n")+"\n"))
}

func (p *peerCredentials) env() []string {
	return []string{"SCRIBE_CLUSTER_TLS=require", "SCRIBE_CLUSTER_TLS_CA_FILE=" + filepath.Join(p.dir, "ca.pem"),
		"SCRIBE_CLUSTER_TLS_CERT_FILE=" + filepath.Join(p.dir, "cert.pem"), "SCRIBE_CLUSTER_TLS_KEY_FILE=" + filepath.Join(p.dir, "key.pem"),
		"SCRIBE_CLUSTER_SECRET_FILE=" + filepath.Join(p.dir, "secret"), "SCRIBE_CLUSTER_TLS_SERVER_NAME=any.ledger.test"}
}

var ledgerSecrets = []string{strings.Repeat("0f1e2d3c", 8), strings.Repeat("9a8b7c6d", 8)}

// TestCorporateCertificates migrates three nodes from per-node certificates to those of a corporate
// CA, then to another CA and another secret, one node at a time and under load. Every write must
// succeed when retried, and a node without the secret must be rejected. With -older, the first step
// is also an upgrade.
func TestCorporateCertificates(t *testing.T) {
	t.Parallel() // mostly idle
	own := e2e.NewCA(t)
	c := formWithNodeCerts(t, own)
	first, second := newCorporateCA(t, "first"), newCorporateCA(t, "second")
	both := append(first.pem(), second.pem()...)
	private, err := os.ReadFile(filepath.Join(own, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	all := make([]*peerCredentials, len(c.Nodes))
	f := c.StartTraffic("company", 3, 500, c.Nodes...)
	f.SetPause(5 * time.Millisecond)
	restart := func(do func(*peerCredentials)) {
		t.Helper()
		for i, p := range c.Nodes {
			f.AwaitAck(time.Now())
			p.Stop()
			p.BinDir = ""
			if do != nil {
				do(all[i])
			}
			p.Start(all[i].env()...)
			c.AwaitReady(p)
		}
		f.AwaitAck(time.Now())
	}
	// replace changes files while the nodes run.
	replace := func(do func(*peerCredentials)) {
		t.Helper()
		for i, p := range c.Nodes {
			before := strings.Count(p.Log.String(), "loaded certificate")
			do(all[i])
			e2e.Eventually(t, func() string {
				if strings.Count(p.Log.String(), "loaded certificate") == before {
					return fmt.Sprintf("node %d has not read its files again", p.ID)
				}
				return ""
			})
			f.AwaitAck(time.Now())
		}
	}
	for i, p := range c.Nodes {
		all[i] = &peerCredentials{t, t.TempDir()}
		for to, from := range map[string]string{"cert.pem": "node%d.pem", "key.pem": "node%d-key.pem"} {
			data, err := os.ReadFile(filepath.Join(own, fmt.Sprintf(from, p.ID)))
			if err != nil {
				t.Fatal(err)
			}
			all[i].write(to, data)
		}
	}
	restart(func(p *peerCredentials) {
		p.write("ca.pem", append(private, first.pem()...))
		p.writeSecrets(ledgerSecrets[0])
	})
	replace(func(p *peerCredentials) { first.issue(p, time.Hour) })
	replace(func(p *peerCredentials) {
		p.write("ca.pem", both)
		p.writeSecrets(ledgerSecrets...)
	})
	restart(nil) // forces new connections
	replace(func(p *peerCredentials) { second.issue(p, time.Hour) })
	replace(func(p *peerCredentials) {
		p.write("ca.pem", second.pem())
		p.writeSecrets(ledgerSecrets[1])
	})
	restart(nil)
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))

	rejected := c.Nodes[2]
	rejected.Stop()
	all[2].writeSecrets(ledgerSecrets[0])
	rejected.Start(all[2].env()...)
	rejected.AwaitLine("no secret in common")
	c.Nodes[0].AwaitLine("no secret in common")
	all[2].writeSecrets(ledgerSecrets[1])
	c.AwaitReady(rejected)
	for _, p := range c.Nodes {
		for _, runLog := range p.Logs {
			for _, secret := range ledgerSecrets {
				if strings.Contains(runLog.String(), secret[:16]) {
					t.Errorf("node %d has logged a secret", p.ID)
				}
			}
		}
	}
}

// formWithNodeCerts starts a cluster with per-node certificates, using the binaries of -older.
func formWithNodeCerts(t *testing.T, dir string) *e2e.Cluster {
	t.Helper()
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		name := fmt.Sprintf("node%d", p.ID)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		p.BinDir = *e2e.Older
		p.Start(e2e.MemberTLS(dir, name, "require")...)
	}
	c.AwaitReady(c.Nodes...)
	return c
}
