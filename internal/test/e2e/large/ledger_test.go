//go:build large

package large

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// patience bounds a wait for background work, such as the upload of all segments on a busy machine.
const patience = 15 * time.Minute

// unlimited names the access key that can read every key, and therefore gets proofs and no signed answers.
const unlimited = "audit"

// A ledger is a running cluster, and the model of its content.
type ledger struct {
	*e2e.Production
	t         *testing.T
	ctx       context.Context
	dir       string         // has the verifier key, the answer logs and the files that jobs make
	nodes     []*e2e.Process // in the order of their ids
	endpoints []string
	generator *generator
	model     *model
	auditor   auditor

	writers   map[string]*client.Client // by tenant; these clients do not verify
	verifying map[string]*reader        // by access key
}

func programs() string { return cmp.Or(*e2e.Older, e2e.BinDir()) }

func startLedger(t *testing.T) *ledger { return startLedgerFrom(t, programs()) }

// startLedgerFrom starts the scribe-node in the given directory.
func startLedgerFrom(t *testing.T, binDir string) *ledger {
	s3 := s3test.Start(t)
	l := newLedger(t, e2e.NewProduction(t, s3, s3.Endpoint), &model{})
	l.generator = newGenerator()
	for id := 1; id <= 3; id++ {
		o := l.NodeOptions(id)
		o.Args = append(o.Args, l.InitialCluster()...)
		// The ledger is minutes old, and its disks are meant to hold about a tenth of it.
		o.Env = append(o.Env, "SCRIBE_TIER_POLICY_MIN_AGE=0s", fmt.Sprint("SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=", *entries*20))
		o.BinDir = binDir
		l.launch(id, o)
	}
	l.connect()
	return l
}

func newLedger(t *testing.T, p *e2e.Production, m *model) *ledger {
	return &ledger{Production: p, t: t, ctx: t.Context(), dir: t.TempDir(), model: m,
		writers: make(map[string]*client.Client), verifying: make(map[string]*reader)}
}

func (l *ledger) launch(id int, o e2e.Options) {
	l.IssueNodeCert(id)
	o.BinDir = cmp.Or(o.BinDir, programs())
	l.endpoints = append(l.endpoints, l.URL(id))
	l.nodes = append(l.nodes, e2e.Launch(l.t, o))
}

// connect waits until the nodes are healthy, and saves the ledger's verifier key.
func (l *ledger) connect() {
	for i, node := range l.nodes {
		id := i + 1
		testkit.Eventually(l.t, patience, func() string {
			select {
			case <-node.Done:
				l.t.Fatalf("node %d has exited", id)
			default:
			}
			status, text := l.Health(id)
			if status != "ok" {
				return fmt.Sprintf("node %d: %s", id, text)
			}
			return ""
		})
	}
	l.save("ledger.key", l.scribe("admin", "checkpoint", "--verifier-key"))
	testkit.NoError(l.t, os.Mkdir(l.path("answers"), 0o700))
}

func (l *ledger) path(name string) string { return filepath.Join(l.dir, name) }

func (l *ledger) save(name, text string) {
	testkit.NoError(l.t, os.WriteFile(l.path(name), []byte(text), 0o600))
}

func (l *ledger) read(name string) []byte {
	b, err := os.ReadFile(l.path(name))
	testkit.NoError(l.t, err)
	return b
}

func (l *ledger) verifiers() []string { return strings.Fields(string(l.read("ledger.key"))) }

// command returns a call of scribe in l.dir with the named access key. With an empty name, the
// command knows no server.
func (l *ledger) command(key string, args ...string) *exec.Cmd {
	cmd := l.Command(programs(), l.endpoints, key, args...)
	cmd.Dir = l.dir
	return cmd
}

// scribe runs a command that must succeed, and returns its standard output.
func (l *ledger) scribe(key string, args ...string) string {
	l.t.Helper()
	var stderr bytes.Buffer
	cmd := l.command(key, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		l.t.Fatalf("scribe %s: %v\n%.8000s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out)
}

// start starts a command, and kills it when the test ends.
func (l *ledger) start(cmd *exec.Cmd) {
	testkit.NoError(l.t, cmd.Start())
	l.t.Cleanup(func() { _ = cmd.Process.Kill() }) // fails if the command has ended
}

func (l *ledger) newClient(key string, endpoints []string, o client.Options) *client.Client {
	o.Key = l.Secret(key)
	o.TLS = l.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	c, err := client.New(endpoints, o)
	testkit.NoError(l.t, err)
	l.t.Cleanup(c.CloseIdleConnections)
	return c
}

// A reader verifies everything that it reads with one access key. A tenant's reader keeps its signed
// answers for the audits.
type reader struct {
	*client.Client
	ledger *ledger
	key    string
}

func (l *ledger) reader(key string) *reader {
	if l.verifying[key] != nil {
		return l.verifying[key]
	}
	r := &reader{ledger: l, key: key}
	o := client.Options{Verifiers: l.verifiers(), StateFile: l.path(key + ".trust")}
	if r.isTenant() {
		o.AnswerLog = r.answerLog()
	}
	// Readers start at different nodes, so that followers answer too.
	first := len(l.verifying) % len(l.endpoints)
	r.Client = l.newClient(key, slices.Concat(l.endpoints[first:], l.endpoints[:first]), o)
	l.verifying[key] = r
	return r
}

// readers returns a tenant's reader and the unlimited one, whose results rest on different proofs.
func (l *ledger) readers(tenant string) []*reader {
	return []*reader{l.reader(tenant), l.reader(unlimited)}
}

func (r *reader) isTenant() bool              { return slices.Contains(tenants, r.key) }
func (r *reader) answerLog() string           { return r.ledger.path("answers/" + r.key + ".log") }
func (r *reader) describe(what string) string { return what + ", as " + r.key }

// scribe runs a command that verifies, and that keeps its answers, as the reader's client does.
func (r *reader) scribe(args ...string) string {
	r.ledger.t.Helper()
	args = slices.Concat(args, []string{"--verifier-key", "ledger.key"})
	if r.isTenant() {
		args = append(args, "--answer-log", r.answerLog())
	}
	return r.ledger.scribe(r.key, args...)
}
