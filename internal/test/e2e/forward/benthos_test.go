//go:build benthos

package forward

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	guide = "docs/guides/forwarding.md"

	rounds          = 10
	entriesPerRound = 10_000
	entriesPerBatch = 500
	patience        = 5 * time.Minute
)

// A pipeline runs the commands and configurations of the guide in a directory.
type pipeline struct {
	t         *testing.T
	dir       string
	env       []string
	addresses *strings.Replacer // from those of the guide to those of the test
}

// saveConfig saves the configuration that follows the first mention of a file in the guide.
func (p *pipeline) saveConfig(name string) {
	block := regexp.MustCompile("(?s)`" + regexp.QuoteMeta(name) + "`.*?```yaml\n(.*?)```")
	config := block.FindStringSubmatch(e2e.ReadFiles(p.t, guide)[guide])[1]

	e2e.WantLoopback(p.t, config)
	writeFile(p.t, filepath.Join(p.dir, name), p.addresses.Replace(config))
}

func (p *pipeline) command(line string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", p.addresses.Replace(line))
	cmd.Dir = p.dir
	cmd.Env = append(slices.Clone(p.env), "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"))
	return cmd
}

func (p *pipeline) run(line string) string {
	p.t.Helper()
	var stderr strings.Builder
	cmd := p.command(line)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, &stderr)
	}
	return string(out)
}

// start runs a line that ends with &, as a process that the test can kill.
func (p *pipeline) start(line string) *e2e.Process {
	return e2e.LaunchProgram(p.t, p.command("exec "+strings.TrimSuffix(line, "&")))
}

// A cluster is three nodes as in production, whose older segments are only in S3. Its reserved prefix
// is not the default.
type cluster struct {
	*e2e.Production
	t       *testing.T
	options []e2e.Options
	nodes   []*e2e.Process
	urls    []string
}

func startCluster(t *testing.T) *cluster {
	s3 := s3test.Start(t)
	c := &cluster{Production: e2e.NewProduction(t, s3, s3.Endpoint), t: t}
	for id := 1; id <= 3; id++ {
		c.IssueNodeCert(id)
		o := c.NodeOptions(id)
		o.Dir = t.TempDir()
		o.Args = append(o.Args, c.InitialCluster()...)
		o.Env = append(o.Env, "SCRIBE_TIER_POLICY_MIN_AGE=0s", "SCRIBE_ACCESS_RESERVED_PREFIX="+otherReserved)

		c.options = append(c.options, o)
		c.nodes = append(c.nodes, e2e.Launch(t, o))
		c.urls = append(c.urls, c.URL(id))
	}

	c.awaitHealth(1, 2, 3)
	return c
}

func (c *cluster) awaitHealth(ids ...int) {
	for _, id := range ids {
		testkit.Eventually(c.t, patience, func() string {
			if status, text := c.Health(id); status != "ok" {
				return fmt.Sprintf("node %d: %s", id, text)
			}
			return ""
		})
	}
}

func (c *cluster) connect(key string) *client.Client {
	tls := c.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	connected, err := client.New(c.urls, client.Options{Key: c.Secret(key), TLS: tls, Rounds: 30})
	testkit.NoError(c.t, err)
	c.t.Cleanup(connected.CloseIdleConnections)
	return connected
}

// killLeader kills the leader, and starts it again.
func (c *cluster) killLeader() {
	status, err := c.connect("admin").Status(c.t.Context())
	testkit.NoError(c.t, err)

	leader := int(status.Leader) - 1
	c.nodes[leader].Kill()
	c.nodes[leader] = e2e.Launch(c.t, c.options[leader])
}

// writeRound writes a round's entries of the tenant. One in a hundred is about one of ten people.
func writeRound(t *testing.T, tenant *client.Client, round int) {
	for first := 0; first < entriesPerRound; first += entriesPerBatch {
		ops := make([]client.BatchOp, entriesPerBatch)
		for i := range ops {
			n := round*entriesPerRound + first + i
			ops[i] = client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("acme/events/", n), Value: fmt.Appendf(nil, `{"n":%d}`, n)}
			if n%100 == 0 {
				ops[i].Subject, ops[i].Value = fmt.Sprint("person-", n/100%10), []byte("personal data")
			}
		}

		_, err := tenant.Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
	}
}

// startSIEM starts a receiver for the output of to-siem.yaml, which must send each event alone.
func startSIEM(t *testing.T) *receiver {
	r := newReceiver(t)
	r.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest) // Benthos was killed.
			return
		}
		if !json.Valid(body) {
			t.Errorf("an event is not one entry: %.200q", body)
		}

		request.Body = io.NopCloser(bytes.NewReader(body))
		request.Header.Set("Content-Type", "application/x-ndjson")
		r.ServeHTTP(w, request)
	})

	r.Start()
	return r
}

func TestBenthosGetsEveryLine(t *testing.T) {
	c, siem, mirror := startCluster(t), startSIEM(t), startReceiver(t)
	ports := e2e.FreePorts(t, 2)
	p := &pipeline{t: t, dir: c.File(""), addresses: strings.NewReplacer(
		"127.0.0.1:4195", ports[0], "127.0.0.1:9102", ports[1], "http://127.0.0.1:8088", siem.URL)}
	p.env = c.Command(e2e.BinDir(), c.urls, "admin").Env

	p.saveConfig("to-siem.yaml")
	p.run("scribe tenant create acme && scribe key add acme-app --tenant acme --manage-subjects --to acme-app.key")
	commands := e2e.Commands(t, guide, "forward")
	p.run(commands[0] + " && " + commands[1])
	tenant := c.connect("acme-app")

	// The forwarder has to catch up from S3.
	writeRound(t, tenant, 0)
	p.run("scribe seal && scribe tier evict")
	benthos, forwarder := p.start(commands[2]), p.start(commands[3])

	// A second forwarder sends the whole ledger, in which an application uses the default reserved prefix.
	p.run("scribe key add mirror --role reader --to mirror.key")
	mirrorCommand := "scribe forward --position all.position --verifier-key ledger.pub --access-key-file mirror.key --to " + mirror.URL
	mirrorForwarder := p.start(mirrorCommand)

	// replaceKey gives the forwarder a new access key, and revokes the former one.
	keyName := "siem"
	replaceKey := func(prefix string) {
		former := keyName
		keyName += "x"
		p.run(fmt.Sprintf("scribe key add %s --role reader --prefix %s --to next.key && mv next.key siem.key && scribe key revoke %s",
			keyName, prefix, former))
	}

	// Each fault strikes while the SIEM holds a request, so a batch is in flight. That request then fails.
	var fault atomic.Pointer[func()]
	siem.setResponder(func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		hold := fault.Swap(nil)
		if hold != nil {
			(*hold)()
			w.WriteHeader(http.StatusBadRequest)
		}
		return hold != nil
	})
	faults := []func(){
		func() {
			forwarder.Kill()
			forwarder = p.start(commands[3])
			mirrorForwarder.Kill()
			mirrorForwarder = p.start(mirrorCommand)
		},
		func() { replaceKey("acme/") },
		func() {
			benthos.Kill()
			benthos = p.start(commands[2])
		},
		c.killLeader,
	}
	for round := 1; round < rounds; round++ {
		isHeld, release := make(chan struct{}), make(chan struct{})
		fault.Store(new(func() {
			close(isHeld)
			<-release
		}))
		p.run(fmt.Sprintf("scribe put scribe/audit/login-%d 1", round))
		writeRound(t, tenant, round)

		select {
		case <-isHeld:
			func() {
				defer close(release)
				faults[round%len(faults)]()
			}()
		case <-time.After(patience):
			t.Fatalf("the SIEM has got no request in round %d:\n%s", round, forwarder.Log)
		}
		if round == rounds/2 {
			p.run("scribe erase person-3 --yes --access-key-file acme-app.key")
		}
	}

	// An access key with fewer prefixes stops the forwarder before its position passes a hidden entry.
	replaceKey("acme/events/")
	p.run("scribe put acme/hidden 1 && scribe put acme/events/visible 1")
	testkit.Eventually(t, patience, func() string {
		if !strings.Contains(forwarder.Log.String(), "restore the earlier selection") {
			return "the forwarder continues with fewer prefixes"
		}
		return ""
	})
	wantExit(t, forwarder, 1, `select the keys under "acme/events/"`)
	replaceKey("acme/")
	forwarder = p.start(commands[3])

	// The SIEM refuses a batch for longer than Benthos retries, so the refusal reaches the forwarder.
	want := listIDs(t, tenant, "acme/")
	awaitIDs(t, siem, want)
	siem.setResponder(respondWith(http.StatusBadRequest))
	p.run("scribe put acme/refused 1")
	forwarder.AwaitLine(`"status":502`)
	siem.setResponder(nil)

	want = listIDs(t, tenant, "acme/")
	awaitIDs(t, siem, want)
	checkReceivedLines(t, siem.received(), want)

	all := listIDs(t, c.connect("admin"), "acme/", "scribe/audit/")
	awaitIDs(t, mirror, all)
	checkReceivedLines(t, mirror.received(), all)

	// A restore loses an entry that the SIEM has.
	c.awaitHealth(1, 2, 3)
	p.run("scribe backup " + c.Backup + " && scribe put acme/lost 1")
	awaitIDs(t, siem, listIDs(t, tenant, "acme/"))
	for _, node := range c.nodes {
		node.Kill()
	}
	restored := c.Rehearsal()
	restored.IssueNodeCert(1)
	o := restored.NodeOptions(1)
	o.Dir = filepath.Join(t.TempDir(), "restored")
	o.Args = append(o.Args, "--listen", strings.TrimPrefix(c.urls[0], "https://"))
	if out, err := restored.Command(e2e.BinDir(), nil, "", "restore", c.Backup, o.Dir).CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	e2e.Launch(t, o)
	p.run("scribe disaster done access")
	wantExit(t, forwarder, 1, "a restore or failover has lost entries that were forwarded")
}

// listIDs returns the positions of the entries under the prefixes, from a list and not from a watch.
func listIDs(t *testing.T, c *client.Client, prefixes ...string) (ids []string) {
	for e, err := range c.Entries(t.Context(), client.EntriesOptions{KeysOnly: true}) {
		testkit.NoError(t, err)
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(e.Key, prefix) }) {
			ids = append(ids, e.Position())
		}
	}
	return ids
}

func (r *receiver) countLines() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.lines)
}

// awaitIDs waits until the receiver has the last of the ids.
func awaitIDs(t *testing.T, r *receiver, ids []string) {
	t.Helper()
	// Each event is a request, so the time limit is for one round's lines.
	for count := entriesPerRound; count < len(ids); count += entriesPerRound {
		testkit.Eventually(t, patience, func() string {
			if got := r.countLines(); got < count {
				return fmt.Sprintf("the receiver has %d of %d lines", got, len(ids))
			}
			return ""
		})
	}

	last := ids[len(ids)-1]
	testkit.Eventually(t, patience, func() string {
		lines := r.received()
		if len(lines) == 0 || lines[len(lines)-1].Get("id").String() != last {
			return fmt.Sprintf("the receiver has %d lines, which do not end with %s", len(lines), last)
		}
		return ""
	})
}

// checkReceivedLines checks that the lines, without their duplicates, are the wanted entries in order
// and one erasure.
func checkReceivedLines(t *testing.T, lines []gjson.Result, want []string) {
	var entries, erased []string
	var person3 string
	isKnown := make(map[string]bool)
	for _, line := range lines {
		if strings.Contains(line.Raw, "person") {
			t.Fatalf("a line has a subject's name or value: %s", line.Raw)
		}

		id := line.Get("id").String()
		switch {
		case isKnown[id]:
		case line.Get("op").String() == "erasure":
			erased = append(erased, line.Get("subject_id").String())
		default:
			entries = append(entries, id)
		}
		isKnown[id] = true

		if line.Get("key").String() == "acme/events/300" {
			person3 = line.Get("subject_id").String()
		}
	}

	if len(want) <= rounds*entriesPerRound || !slices.Equal(entries, want) {
		t.Errorf("the receiver has %d entries, which are not the ledger's %d in order", len(entries), len(want))
	}
	if person3 == "" || !slices.Equal(erased, []string{person3}) {
		t.Errorf("the receiver has the erasures %q, want that of %q", erased, person3)
	}
	t.Logf("%d entries, %d erasure and %d duplicates", len(entries), len(erased), len(lines)-len(isKnown))
}

func TestBenthosWritesLogs(t *testing.T) {
	l := startLedger(t)

	// The response to the first batch is lost. The outage that follows outlasts the three retries of an
	// output, after which Benthos would build that batch again.
	const failedRequests = 6
	var requests atomic.Int64
	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: l.node.Addr})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := requests.Add(1)
		if n > failedRequests {
			proxy.ServeHTTP(w, r)
			return
		}

		if n == 1 {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer server.Close()

	p := &pipeline{t: t, dir: l.Dir, addresses: strings.NewReplacer("http://127.0.0.1:8001", server.URL, "admin.key", "alice.key")}
	p.env = append(e2e.CleanEnv(), "SCRIBE_ENDPOINT="+l.node.URL(""))
	p.saveConfig("to-scribe.yaml")

	// The long lines exceed Benthos's default buffer, and together the size of one batch.
	unusual := []string{`{"json":true}`, "Latin-1: \xe9", "", strings.Repeat("x", 70_000)}
	long := slices.Repeat([]string{strings.Repeat("x", 5<<20)}, 11)

	// Whole batches of equal events are no repetitions.
	events := slices.Concat(numberedKeys("event ", 600), unusual, long, slices.Repeat([]string{"GET /health"}, 1500))
	writeFile(t, filepath.Join(p.dir, "events.log"), strings.Join(events, "\n")+"\n")
	for _, line := range e2e.Commands(t, guide, "ship") {
		p.run(line)
	}

	var stored []string
	for e, err := range l.admin.Entries(t.Context(), client.EntriesOptions{Prefix: "logs/"}) {
		testkit.NoError(t, err)
		stored = append(stored, string(e.Value))
	}
	if !slices.Equal(stored, events) {
		t.Errorf("the ledger has %d events, which are not the file's %d in order", len(stored), len(events))
	}
}
