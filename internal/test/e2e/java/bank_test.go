//go:build java

package java

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A bank is a ledger of three nodes with TLS. It has the access key "app", which is a tenant's.
type bank struct {
	*e2e.Production
	t         *testing.T
	endpoints []string
	nodes     map[int]*e2e.Process
	admin     *client.Client
}

func startBank(t *testing.T) *bank {
	s3 := s3test.Start(t)
	b := &bank{Production: e2e.NewProduction(t, s3, s3.Endpoint), t: t, nodes: map[int]*e2e.Process{}}
	for id := 1; id <= 3; id++ {
		b.endpoints = append(b.endpoints, b.URL(id))
		b.IssueNodeCert(id)
		b.startNode(id)
	}
	b.awaitHealth()

	tlsConfig := b.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	admin, err := client.New(b.endpoints, client.Options{Key: b.Secret("admin"), TLS: tlsConfig})
	testkit.NoError(t, err)
	t.Cleanup(func() { admin.Close() })
	b.admin = admin

	app := client.AccessKey{Name: "app", Tenant: "bank", Prefixes: []string{"balances/", "payments/"}}
	app, err = admin.AddKey(t.Context(), client.NewAccessKey{AccessKey: app})
	testkit.NoError(t, err)
	e2e.SaveText(t, b.File("app.key"), app.GeneratedSecret)
	e2e.SaveText(t, b.File("ledger.pub"), b.runAsAdmin("checkpoint", "--verifier-key"))
	return b
}

// startNode starts a node, with the data of its previous process if it had one.
func (b *bank) startNode(id int) {
	options := b.NodeOptions(id)
	options.Args = append(options.Args, b.InitialCluster()...)
	if previous := b.nodes[id]; previous != nil {
		options.Dir = previous.Dir
	}
	b.nodes[id] = e2e.Launch(b.t, options)
}

func (b *bank) awaitHealth() {
	b.t.Helper()
	for id := range b.nodes {
		e2e.Eventually(b.t, func() string {
			if status, text := b.Health(id); status != "ok" {
				return text
			}
			return ""
		})
	}
}

func (b *bank) findLeader() (id int) {
	b.t.Helper()
	e2e.Eventually(b.t, func() string {
		status, err := b.admin.Status(b.t.Context())
		if err != nil {
			return err.Error()
		}
		if status.Leader == 0 {
			return "there is no leader"
		}
		id = int(status.Leader)
		return ""
	})
	return id
}

// runAsAdmin runs a scribe command that must succeed, and returns its standard output.
func (b *bank) runAsAdmin(args ...string) string {
	b.t.Helper()
	var stderr strings.Builder
	cmd := b.Command(e2e.BinDir(), b.endpoints, "admin", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		b.t.Fatalf("scribe %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out)
}

// startGateway starts a gateway with the files NAME.trust and NAME.answers, and waits until it is ready.
func (b *bank) startGateway(name, addr string) *e2e.Process {
	b.t.Helper()
	gateway := startCommand(b.t, b.Command(e2e.BinDir(), b.endpoints, "app", "gateway", "--listen", addr,
		"--verifier-key", b.File("ledger.pub"), "--state", b.File(name+".trust"), "--answer-log", b.File(name+".answers")))
	gateway.Addr = addr
	e2e.Eventually(b.t, func() string {
		response, err := b.HTTP.Get(gateway.URL("/readyz"))
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return response.Status
		}
		return ""
	})
	return gateway
}

// startCommand starts a process that is killed when the test ends.
func startCommand(t *testing.T, cmd *exec.Cmd) *e2e.Process {
	t.Helper()
	p := &e2e.Process{T: t, Cmd: cmd, Log: &e2e.Output{}, Done: make(chan struct{})}
	cmd.Stdout = p.Log
	cmd.Stderr = p.Log
	testkit.NoError(t, cmd.Start())
	go func() {
		_ = cmd.Wait() // the result is in ProcessState
		close(p.Done)
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s wrote:\n%s", cmd, p.Log.Tail(2<<10))
		}
	})
	return p
}
