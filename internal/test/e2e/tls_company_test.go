package e2e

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
)

// company is a CA that knows nothing of ledgers.
type company struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCompany(t *testing.T, name string) *company {
	c := &company{t: t}
	c.cert = &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	c.cert.Raw, c.key = c.sign(c.cert)
	return c
}

func (c *company) sign(x *x509.Certificate) ([]byte, *ecdsa.PrivateKey) {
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

// pem is its certificate.
func (c *company) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw})
}

// issue makes a certificate for servers, under the one name that all of them have.
func (c *company) issue(p *papers, lifetime time.Duration) {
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

// papers are what one node shows to the others, in a folder of its own.
type papers struct {
	t   *testing.T
	dir string
}

func (p *papers) write(name string, data []byte) {
	p.t.Helper()
	name = filepath.Join(p.dir, name)
	if err := os.WriteFile(name+".new", data, 0o600); err != nil {
		p.t.Fatal(err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		p.t.Fatal(err)
	}
}

func (p *papers) secrets(lines ...string) { p.write("secret", []byte(strings.Join(lines, "\n")+"\n")) }

func (p *papers) env() []string {
	return []string{"SCRIBE_CLUSTER_TLS=require", "SCRIBE_CLUSTER_TLS_CA_FILE=" + filepath.Join(p.dir, "ca.pem"),
		"SCRIBE_CLUSTER_TLS_CERT_FILE=" + filepath.Join(p.dir, "cert.pem"), "SCRIBE_CLUSTER_TLS_KEY_FILE=" + filepath.Join(p.dir, "key.pem"),
		"SCRIBE_CLUSTER_SECRET_FILE=" + filepath.Join(p.dir, "secret"), "SCRIBE_CLUSTER_TLS_SERVER_NAME=any.ledger.test"}
}

var ledgerSecrets = []string{strings.Repeat("0f1e2d3c", 8), strings.Repeat("9a8b7c6d", 8)}

// TestCompanyCertificates: three nodes go from certificates that name them to those of a company, then to those of another CA and to
// another secret, all one node at a time and under load: every write succeeds when it is sent again. Who lacks the secret is refused.
// With -older, the first of these steps is the upgrade too.
func TestCompanyCertificates(t *testing.T) {
	t.Parallel() // most of its time it waits
	own := newCA(t)
	c := formNamed(t, own)
	first, second := newCompany(t, "first"), newCompany(t, "second")
	both := append(first.pem(), second.pem()...)
	private, err := os.ReadFile(filepath.Join(own, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	all := make([]*papers, len(c.nodes))
	f := c.startTraffic("company", 3, 500, c.nodes...)
	f.slow(5 * time.Millisecond)
	restart := func(do func(*papers)) {
		t.Helper()
		for i, p := range c.nodes {
			f.awaitAck(time.Now())
			p.stop()
			p.programs = ""
			if do != nil {
				do(all[i])
			}
			p.start(all[i].env()...)
			c.awaitReady(p)
		}
		f.awaitAck(time.Now())
	}
	// replace changes files while the nodes run.
	replace := func(do func(*papers)) {
		t.Helper()
		for i, p := range c.nodes {
			before := strings.Count(p.log.String(), "the certificate was read")
			do(all[i])
			eventually(t, func() string {
				if strings.Count(p.log.String(), "the certificate was read") == before {
					return fmt.Sprintf("node %d has not read its files again", p.id)
				}
				return ""
			})
			f.awaitAck(time.Now())
		}
	}
	for i, p := range c.nodes {
		all[i] = &papers{t, t.TempDir()}
		for to, from := range map[string]string{"cert.pem": "node%d.pem", "key.pem": "node%d-key.pem"} {
			data, err := os.ReadFile(filepath.Join(own, fmt.Sprintf(from, p.id)))
			if err != nil {
				t.Fatal(err)
			}
			all[i].write(to, data)
		}
	}
	restart(func(p *papers) {
		p.write("ca.pem", append(private, first.pem()...))
		p.secrets(ledgerSecrets[0])
	})
	replace(func(p *papers) { first.issue(p, time.Hour) })
	replace(func(p *papers) {
		p.write("ca.pem", both)
		p.secrets(ledgerSecrets...)
	})
	restart(nil) // all connections are new
	replace(func(p *papers) { second.issue(p, time.Hour) })
	replace(func(p *papers) {
		p.write("ca.pem", second.pem())
		p.secrets(ledgerSecrets[1])
	})
	restart(nil)
	f.end()
	f.verify(t, c.replayAll(c.nodes...))

	stranger := c.nodes[2]
	stranger.stop()
	all[2].secrets(ledgerSecrets[0])
	stranger.start(all[2].env()...)
	stranger.awaitLine("no secret in common")
	c.nodes[0].awaitLine("no secret in common")
	all[2].secrets(ledgerSecrets[1])
	c.awaitReady(stranger)
	for _, p := range c.nodes {
		for _, life := range p.lives {
			for _, secret := range ledgerSecrets {
				if strings.Contains(life.String(), secret[:16]) {
					t.Errorf("node %d has logged a secret", p.id)
				}
			}
		}
	}
}

// formNamed starts a cluster whose members have certificates that name them, with the programs of -older.
func formNamed(t *testing.T, dir string) *cluster {
	t.Helper()
	c := newCluster(t, clusterOptions{})
	for _, p := range c.nodes {
		name := fmt.Sprintf("node%d", p.id)
		issue(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.programs = *older
		p.start(memberTLS(dir, name, "require")...)
	}
	c.awaitReady(c.nodes...)
	return c
}
