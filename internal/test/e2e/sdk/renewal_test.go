//go:build sdk

package sdk

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkRenewal replaces the access key, the CA and the client certificate of running clients.
func sdkRenewal(t *testing.T) {
	dir, data, addr := t.TempDir(), filepath.Join(t.TempDir(), "data"), e2e.FreePorts(t, 1)[0]
	files := client.CredentialFiles{CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "app.pem"), CertKey: filepath.Join(dir, "app-key.pem")}
	// startWithNewCA starts a node that trusts only a new CA, and replaces the clients' files.
	startWithNewCA := func() *e2e.Process {
		ca := e2e.NewCA(t)
		e2e.IssueCert(t, ca, "node", "node", "127.0.0.1")
		e2e.IssueCert(t, ca, "client", "app")
		o := e2e.TLSOptions(ca, "node")
		o.Dir, o.Args = data, append(o.Args, "--listen", addr, "--tls-client-ca-file", filepath.Join(ca, "ca.pem"))
		for _, name := range []string{files.CA, files.Cert, files.CertKey} {
			text, err := os.ReadFile(filepath.Join(ca, filepath.Base(name)))
			if err != nil {
				t.Fatal(err)
			}
			e2e.SaveText(t, name, string(text))
		}
		return e2e.StartTLS(t, o)
	}
	node, url := startWithNewCA(), "https://"+addr
	source, err := files.Open()
	if err != nil {
		t.Fatal(err)
	}
	admin := newLedgerReader(t, client.Options{Credentials: source}, url).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	ledger := newLedgerReader(t, client.Options{Credentials: source, Key: admin}, url)
	keyFile := e2e.SaveText(t, filepath.Join(dir, "orders.key"), ledger.addKey(t, client.AccessKey{Name: "orders", Role: "writer"}))

	group := newDriverGroup(t)
	group.run("open", func(_ *testing.T, d *driver) {
		d.open(sdkRequest{"access_key_file": keyFile, "ca_file": files.CA, "cert_file": files.Cert, "key_file": files.CertKey}, url)
	})
	write := func(t *testing.T, d *driver) {
		s := newSession(t, d, node, ledger)
		s.write(s.put("k", "v"))
		s.wantWrites("k=v")
	}
	group.run("first", write)

	secret := client.DrawSecret()
	e2e.SaveText(t, keyFile, secret[:20])
	e2e.SaveText(t, files.Cert, "-----BEGIN CERTIFICATE-----\n")
	time.Sleep(1100 * time.Millisecond) // The clients reread their files after a second.
	group.run("half-written", write)

	if _, err := ledger.RotateKey(t.Context(), "orders", secret, 0); err != nil {
		t.Fatal(err)
	}
	e2e.SaveText(t, keyFile, secret+"\n")
	group.run("access-key", write)

	node.Kill()
	node = startWithNewCA()
	group.run("certificates", write)
}
