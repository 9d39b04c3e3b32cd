package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// Parts of the walk's requests.
const (
	walkFresh   = "consistency=stale&max_staleness=5s"
	walkLater   = "2200-01-01T00:00:00Z"
	walkFilters = "prefix=a&from_time=2000-01-01T00:00:00Z&op=put&where=user.id:42&keys_only=1&" + walkFresh
	walkLines   = "application/x-ndjson"
)

// TestContract walks every operation and query parameter of openapi.yaml, at a node of its own and at a follower of three.
func TestContract(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			members := formCluster(t, clusterOptions{nodes: nodes, env: append(small(), "SCRIBE_TIER_DIR="+t.TempDir())})
			at := members.leader()
			if nodes > 1 {
				at = members.except(at)[0]
			}
			c := newContract(t, at.scribe)
			c.walkValues("/v1/kv/")
			c.walkValues("/")
			c.walkWrites()
			c.walkProofs()
			c.walkLists()
			c.walkOperations(at.id)
			c.walkRotation(members.nodes)
			c.walkFailback()
			c.walkAccess()
			c.checkCoverage()
		})
	}
}

func (c *contract) walkValues(route string) {
	key := route + "v"
	put := c.ask(201, "PUT "+key+"?wait=checkpoint hello", "Content-Type", "text/plain", "If-None-Match", "*", "Idempotency-Key", key)
	seq, tag := put.header.Get("X-Scribe-Seq"), put.header.Get("ETag")
	for _, query := range []string{"seq=" + seq, "as_of_seq=" + seq, "as_of_time=" + walkLater, walkFresh, "proof=1"} {
		c.ask(200, "GET "+key+"?"+query).wantBody("hello")
	}
	c.ask(206, "GET "+key, "Range", "bytes=1-2").wantBody("el")
	c.ask(416, "GET "+key, "Range", "bytes=9-")
	c.ask(304, "GET "+key, "If-None-Match", tag)
	c.ask(400, "GET "+key+"?seq=0&as_of_seq=0")
	c.ask(404, "GET "+key+"?seq=999")
	c.ask(412, "PUT "+key, "If-None-Match", "*")
	c.ask(422, "PUT "+key, "Idempotency-Key", key)
	c.ask(200, "DELETE "+key+"?wait=checkpoint", "If-Match", tag)
	c.ask(404, "DELETE "+key)
	c.ask(404, "GET "+key)
}

func (c *contract) walkWrites() {
	c.ask(201, `PUT /v1/kv/a/1 {"user":{"id":42}}`)
	c.ask(201, "PUT /v1/kv/%FF \xfe", "Content-Type", "application/octet-stream")
	c.ask(400, "PUT /v1/kv/")
	c.ask(201, `POST /v1/batch?wait=checkpoint {"ops":[{"op":"put","key":"b","value":"1","content_type":"text/plain","if_none_match":"*"},`+
		`{"op":"put","key_b64":"/w==","value_b64":"/g=="}]}`)
	c.ask(412, `POST /v1/batch {"ops":[{"op":"delete","key":"b","if_match":0}]}`)
	c.ask(400, `POST /v1/batch {"ops":[]}`)
	c.ask(415, "POST /v1/batch x", "Content-Type", "text/plain")
	c.ask(201, "POST /v1/batch \x01\x01c\x01v", "Content-Type", "application/x-scribe-batch")
	member := c.node.member
	c.node.member = false // a stream takes no Idempotency-Key, and tells of a new leader in its lines
	c.ask(200, `POST /v1/stream?stop_on_error=1 {"op":"put","key":"s","value":"1","idempotency_key":"s"}`+"\n"+
		`{"op":"delete","key":"none"}`+"\n", "Content-Type", walkLines)
	c.node.member = member
}

// pages asks for the first two pages of a list.
func (c *contract) pages(target string) {
	var first struct{ Next string }
	c.check(target, json.Unmarshal(c.ask(200, "GET "+target+"&limit=1").body, &first))
	c.ask(200, "GET "+target+"&cursor="+first.Next)
}

func (c *contract) walkProofs() {
	c.ask(200, "GET /verify/v?seq=0&"+walkFresh) // in no segment yet
	c.ask(200, "POST /v1/admin/seal")
	for _, key := range []string{"b", "v", "%FF"} {
		c.ask(200, "GET /verify/"+key)
		c.ask(200, "GET /v1/proof/latest/"+key+"?as_of=1&"+walkFresh)
	}
	c.ask(404, "GET /verify/none")
	c.ask(200, "GET /v1/proof/latest/none")
	c.ask(400, "GET /v1/proof/latest/v?seq=0")
	c.pages("/v1/proof/range?start=a&end=z&as_of=1&" + walkFresh)
	c.ask(200, "GET /v1/proof/range?prefix=a")
	c.ask(200, "GET /v1/proof/range")
	for _, path := range []string{"/verify/v", "/v1/proof/latest/v", "/v1/proof/range"} {
		c.ask(400, "GET "+path+"?as_of_seq=1")
		c.ask(400, "GET "+path+"?as_of_time="+walkLater)
	}
	c.ask(200, "GET /v1/proof/consistency?from=1&to=3&"+walkFresh)
	c.ask(200, "GET /v1/proof/consistency?from=0")
	c.ask(400, "GET /v1/proof/consistency?from=3&to=1")
	for _, path := range []string{"/checkpoint", "/checkpoint/key/changes", "/tile/0/000.p/1", "/tile/entries/000.p/1"} {
		c.ask(200, "GET "+path+"?"+walkFresh)
	}
	c.ask(404, "GET /tile/0/999")
}

func (c *contract) walkLists() {
	c.pages("/v1/history/v?values=1&" + walkFresh)
	c.ask(200, "GET /v1/history/v?before=2", "Accept", walkLines)
	c.ask(404, "GET /v1/history/none")
	c.pages("/v1/range?start=a&end=z&reverse=true")
	c.ask(200, "GET /v1/range?as_of_seq=0")
	c.ask(200, "GET /v1/range?as_of_time="+walkLater)
	c.pages("/v1/entries?from=0")
	for _, path := range []string{"/v1/range", "/v1/entries"} {
		c.ask(200, "GET "+path+"?to_time="+walkLater+"&"+walkFilters)
		c.ask(200, "GET "+path+"?prefix=none")
		c.ask(200, "GET "+path, "Accept", walkLines)
		c.ask(400, "GET "+path+"?limit=0")
	}
	c.ask(200, "GET /v1/watch?from=0&"+walkFilters)
	c.ask(200, "GET /v1/watch?from=0", "Accept", walkLines, "Last-Event-ID", "1").wantHeader("X-Scribe-From", "2")
	c.ask(400, "GET /v1/watch?to_time="+walkLater)
}

func (c *contract) walkOperations(self uint64) {
	for _, task := range []string{"compact?full=1", "tier?evict=1", "scrub", `backup {"entries":1,"segments":[]}`} {
		c.ask(200, "POST /v1/admin/"+task)
	}
	c.ask(400, `POST /v1/admin/backup {"entries":-1}`)
	for _, path := range strings.Fields(`/v1/admin/tier /v1/manifest /v1/segments /cluster/status /cluster/members /cluster/leader /health
		/livez /readyz /metrics /metrics/prometheus /checkpoint/key /v1/openapi.yaml /`) {
		c.ask(200, "GET "+path)
	}
	c.ask(200, "GET /v1/admin/debug/log")
	c.ask(200, "GET /v1/admin/debug/heap?seconds=1")
	c.ask(400, "GET /v1/admin/debug/cpu?seconds=31")
	c.ask(200, "GET /metrics", "Accept", "text/plain")
	c.ask(200, "GET /", "Accept", "text/html")
	c.ask(200, fmt.Sprintf(`POST /cluster/join {"node_id":9,"raft_addr":%q,"learner":true}`, freePorts(c.t, 1)[0]))
	c.ask(200, `POST /cluster/demote {"node_id":9}`)
	c.ask(200, `POST /cluster/leave {"node_id":9}`)
	c.ask(200, "POST /cluster/upgrade/confirm")
	c.ask(200, `POST /cluster/failover {"abort":true,"confirm":true}`)
	c.ask(404, `POST /cluster/promote {"node_id":8}`)
	c.ask(200, fmt.Sprintf(`POST /cluster/promote {"node_id":%d}`, self))
	c.ask(200, fmt.Sprintf(`POST /cluster/transfer {"node_id":%d}`, self))
}

// walkRotation rotates the signing key at the member that has it: without TLS no other does.
func (c *contract) walkRotation(members []*peer) {
	for _, p := range members {
		if strings.Contains(string(p.get("/health").body), `"has_key":true`) {
			there := &contract{t: c.t, node: p.scribe, doc: c.doc, seen: c.seen}
			if p.scribe == c.node {
				there = c
			}
			there.ask(200, `POST /v1/admin/signing/rotate {"overlap":"1h"}`)
			return
		}
	}
}

func (c *contract) walkAccess() {
	bearer := func(a *answer) []string {
		var made struct{ Key string }
		c.check(a.what, json.Unmarshal(a.body, &made))
		return []string{"Authorization", "Bearer " + made.Key}
	}
	admin := bearer(c.ask(201, `POST /v1/admin/keys {"name":"alice","role":"admin"}`))
	c.ask(201, `POST /v1/admin/keys {"name":"bob","role":"writer","prefixes":["b"],"expires":"`+walkLater+`"}`, admin...)
	writer := bearer(c.ask(200, `POST /v1/admin/keys/bob/rotate {"overlap":"1h"}`, admin...))
	c.ask(200, "GET /v1/admin/keys?"+walkFresh, admin...)
	c.ask(201, "PUT /v1/kv/b", writer...)
	c.ask(201, `POST /v1/batch {"ops":[{"op":"delete","key":"b"}]}`, writer...)
	c.ask(200, "GET /v1/entries", writer...)
	c.ask(403, "PUT /v1/kv/c", writer...)
	c.ask(401, "GET /v1/range")
	c.ask(200, "GET /health")
	c.ask(409, "DELETE /v1/admin/keys/alice", admin...)
	c.ask(200, "DELETE /v1/admin/keys/bob", admin...)
}

// TestIgnoredWarning: scribe says so when a server has answered without one of its parameters.
func TestIgnoredWarning(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Scribe-Ignored", "reverse")
		fmt.Fprint(w, `{"entries":[]}`)
	}))
	defer server.Close()
	if code, _, errs := run(t, nil, "scribe", "range", "--reverse", "--endpoint", server.URL); code != 0 || !strings.Contains(errs, "not know reverse") {
		t.Errorf("exit status %d, %q", code, errs)
	}
}

// walkFailback asks a node that has returned already.
func (c *contract) walkFailback() {
	var state map[string]any
	c.ask(200, "GET /v1/admin/failback").decode(&state)
	former, order := strings.Repeat("0", 31)+"1", `POST /v1/admin/failback {"cluster_id":%q,"members":[{"node_id":1}]}`
	c.ask(200, fmt.Sprintf(order, state["cluster_id"]))
	c.ask(409, fmt.Sprintf(order, former))
	c.ask(400, "GET /v1/admin/tail/IDENTITY")
	c.ask(409, "GET /v1/admin/tail/"+former)
	if err := os.CopyFS(c.node.dir, fstest.MapFS{"tails/" + former + ".tail": {Data: []byte("saved")}}); err != nil {
		c.t.Fatal(err)
	}
	c.ask(200, "GET /v1/admin/tail/"+former+"?from=1").wantBody("saved")
	c.ask(412, "PUT /v1/kv/v", "X-Scribe-If-Unchanged-Since", "0")
}
