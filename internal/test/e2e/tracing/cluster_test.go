package tracing

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/tracing/collectortest"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const payment = `{"ops":[{"op":"add","key":"balances/ann","amount":"-5"},{"op":"add","key":"balances/bob","amount":"5"}]}`

// A cluster has three nodes with TLS and access keys, which export to one collector.
type cluster struct {
	*e2e.Production
	t         *testing.T
	collector *collectortest.Collector
	nodes     map[int]*e2e.Process
	client    *http.Client // uses HTTP/2
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{Production: e2e.NewProductionWithoutS3(t), t: t, collector: collectortest.Start(t, nil),
		nodes: make(map[int]*e2e.Process)}
	c.client = e2e.ClientTrusting(t, c.File(""), true)
	keyStore := t.TempDir()
	for id := 1; id <= 3; id++ {
		c.IssueNodeCert(id)
		o := c.NodeOptions(id)
		o.Args = append(o.Args, c.InitialCluster()...)
		// The leader must keep its role while the followers are paused.
		o.Env = slices.Concat(o.Env, exportingTo(c.collector),
			[]string{"SCRIBE_ERASURE_DIR=" + keyStore, "SCRIBE_RAFT_ELECTION_MIN=5s", "SCRIBE_RAFT_ELECTION_MAX=7s"})
		c.nodes[id] = e2e.Launch(t, o)
	}
	for _, node := range c.nodes {
		node.AwaitLine("  API      https://")
	}
	return c
}

// send makes a request over HTTP/2, and returns the body of a successful response.
func (c *cluster) send(id int, method, path, body, traceparent string) ([]byte, error) {
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.URL(id)+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + c.Secret("admin")}, "Content-Type": {"application/json"}, "Traceparent": {traceparent}}

	response, err := c.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 || response.ProtoMajor != 2 {
		return nil, fmt.Errorf("%s %s: %s %s: %s", method, path, response.Proto, response.Status, text)
	}
	return text, err
}

func (c *cluster) status(id int) (status e2e.ClusterStatus) {
	testkit.AwaitSuccess(c.t, func() error {
		text, err := c.send(id, "GET", "/cluster/status", "", "")
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &status)
	})
	return status
}

// trace repeats a request until it succeeds, and returns the spans of that attempt.
func (c *cluster) trace(id int, method, path, body string) (request collectortest.Span, children []collectortest.Span) {
	var traceID, header string
	testkit.AwaitSuccess(c.t, func() error {
		traceID, header = newTrace()
		_, err := c.send(id, method, path, body, header)
		return err
	})
	return c.collector.AwaitRequest(traceID)
}

// pauseAllBut stops the other nodes, and returns once they have stopped.
func (c *cluster) pauseAllBut(running int) {
	for id, node := range c.nodes {
		if id != running {
			node.Signal(syscall.SIGSTOP)
			_, err := syscall.Wait4(node.Pid(), nil, syscall.WUNTRACED, nil)
			testkit.NoError(c.t, err)
		}
	}
}

func findSpan(t *testing.T, spans []collectortest.Span, name string) collectortest.Span {
	t.Helper()
	i := slices.IndexFunc(spans, func(s collectortest.Span) bool { return s.Name == name })
	if i < 0 {
		t.Fatalf("no span %q is among %+v", name, spans)
	}
	return spans[i]
}

func TestClusterTraces(t *testing.T) {
	t.Parallel()
	c := startCluster(t)

	t.Log("Every member continues the caller's trace.")
	for id := range c.nodes {
		request, children := c.trace(id, "POST", "/v1/batch", payment)
		if request.ParentID != callerSpanID || request.Attributes["scribe.node.id"] != fmt.Sprint(id) || request.Resource["service.name"] != "scribe" {
			t.Errorf("node %d exported %+v", id, request)
		}
		findSpan(t, children, "commit")

		_, children = c.trace(id, "GET", "/v1/kv/balances/ann", "")
		findSpan(t, children, "read barrier")
	}

	t.Log("Paused followers show as time in the commit.")
	leader := int(c.status(1).Leader)
	c.pauseAllBut(leader)
	before := c.status(leader).LastIndex
	traceID, header := newTrace()
	paid := make(chan error, 1)
	go func() {
		_, err := c.send(leader, "POST", "/v1/batch", payment, header)
		paid <- err
	}()
	testkit.Await(t, "the leader has appended the payment", func() bool { return c.status(leader).LastIndex > before })
	time.Sleep(400 * time.Millisecond) // the duration of the fault
	resumed := time.Now()
	for _, node := range c.nodes {
		node.Signal(syscall.SIGCONT)
	}
	testkit.NoError(t, <-paid)

	_, children := c.collector.AwaitRequest(traceID)
	commit := findSpan(t, children, "commit")
	if !commit.Start.Before(resumed) || !commit.End.After(resumed) {
		t.Errorf("the followers resumed at %v, outside of %+v", resumed, commit)
	}
	for _, name := range []string{"admission", "prepare", "lookup"} {
		if span := findSpan(t, children, name); span.End.After(commit.Start) {
			t.Errorf("%+v ends after the start of %+v", span, commit)
		}
	}
}
