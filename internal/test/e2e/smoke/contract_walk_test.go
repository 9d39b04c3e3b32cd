package smoke

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/witness"
)

// Fragments of the walk's requests.
const (
	walkFresh   = "consistency=stale&max_staleness=5s"
	walkLater   = "2200-01-01T00:00:00Z"
	walkFilters = "prefix=a&unreadable_times=1&unreadable_paths=1&from_time=2000-01-01T00:00:00Z&op=put&where=user.id:42&filter=user.id%3E1&json=1&keys_only=1&" + walkFresh
	walkLines   = "application/x-ndjson"
)

// TestContract exercises every operation and query parameter in openapi.yaml, on a standalone node
// and on a follower in a three-node cluster.
func TestContract(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			master, keyStore := e2e.NewMasterKeyFile(t), t.TempDir()
			members := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: nodes, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+t.TempDir(),
				master.Env(), "SCRIBE_ERASURE_DIR="+keyStore)})
			at := members.Leader()
			if nodes > 1 {
				at = members.Except(at)[0]
			}
			c := newContract(t, at.Process)
			c.walkValues("/v1/kv/")
			c.walkValues("/")
			c.walkWrites()
			c.walkProofs()
			c.walkLists()
			c.walkQueries()
			c.walkAccounts()
			erasedID := c.walkSubjects()
			c.send(409, "POST /v1/admin/keystore/rotate")
			for _, p := range members.Nodes {
				master.AddKey(p.Process)
			}
			c.walkKeyStore(erasedID)
			c.walkPendingErasure(keyStore)
			c.walkOperations(at.ID)
			c.walkChecklist(t, at.Process)
			c.walkRotation(members.Nodes)
			c.walkFailback()
			c.walkAccess()
			c.walkExpiry(t)
			c.checkCoverage()
		})
	}
}

func (c *contract) walkValues(route string) {
	key := route + "v"
	put := c.send(201, "PUT "+key+"?wait=checkpoint&since=1&prove=state&view= hello", "Content-Type", "text/plain", "If-None-Match", "*", "Idempotency-Key", key)
	seq, tag := put.Header.Get("X-Scribe-Seq"), put.Header.Get("ETag")
	for _, query := range []string{"seq=" + seq, "as_of_seq=" + seq, "as_of_time=" + walkLater, walkFresh, "proof=true", "stored=1"} {
		c.send(200, "GET "+key+"?"+query).WantBody("hello")
	}
	c.send(206, "GET "+key, "Range", "bytes=1-2").WantBody("el")
	c.send(416, "GET "+key, "Range", "bytes=9-")
	c.send(304, "GET "+key, "If-None-Match", tag)
	c.send(400, "GET "+key+"?seq=0&as_of_seq=0")
	c.send(404, "GET "+key+"?seq=999")
	c.send(412, "PUT "+key, "If-None-Match", "*")
	c.send(422, "PUT "+key, "Idempotency-Key", key)
	c.send(200, "DELETE "+key+"?wait=checkpoint&since=1&prove=state&view=", "If-Match", tag)
	c.send(404, "DELETE "+key)
	c.send(404, "GET "+key)
}

func (c *contract) walkWrites() {
	c.send(201, `PUT /v1/kv/a/1 {"user":{"id":42}}`)
	c.send(201, "PUT /v1/kv/%FF \xfe", "Content-Type", "application/octet-stream")
	c.send(400, "PUT /v1/kv/")
	c.send(201, `POST /v1/batch?wait=checkpoint&since=1&prove=state&view= {"ops":[{"op":"put","key":"b","value":"1","content_type":"text/plain","if_none_match":"*"},`+
		`{"op":"put","key_b64":"/w==","value_b64":"/g=="}]}`)
	c.send(412, `POST /v1/batch {"ops":[{"op":"delete","key":"b","if_match":0}]}`)
	c.checkBatchResult(c.send(200, `POST /v1/batch {"ops":[{"op":"check","prefix":"none/","unchanged_since":0}]}`))
	c.send(400, `POST /v1/batch {"ops":[]}`)
	c.send(415, "POST /v1/batch x", "Content-Type", "text/plain")
	c.send(201, "POST /v1/batch \x01\x01c\x01v", "Content-Type", "application/x-scribe-batch")
	member := c.node.Member
	c.node.Member = false // a stream accepts no Idempotency-Key header and reports leader changes in its body
	c.send(200, `POST /v1/stream?stop_on_error=1&wait=checkpoint&since=1&prove=state&view= {"op":"put","key":"s","value":"1","idempotency_key":"s"}`+"\n"+
		`{"op":"delete","key":"none"}`+"\n", "Content-Type", walkLines)
	c.node.Member = member
	c.send(200, "GET /v1/idempotency/s")
	c.send(404, "GET /v1/idempotency/none")
}

// walkPages requests the first two pages of a list.
func (c *contract) walkPages(target string) {
	var first struct{ Next string }
	c.check(target, json.Unmarshal(c.send(200, "GET "+target+"&limit=1").Body, &first))
	c.send(200, "GET "+target+"&cursor="+first.Next)
}

func (c *contract) walkProofs() {
	c.send(200, "GET /verify/v?seq=0&"+walkFresh) // not sealed yet
	c.send(200, "POST /v1/admin/seal")
	for _, key := range []string{"b", "v", "%FF"} {
		c.send(200, "GET /verify/"+key)
		c.send(200, "GET /v1/proof/latest/"+key+"?as_of=1&"+walkFresh)
	}
	c.send(404, "GET /verify/none")
	c.send(200, "GET /v1/proof/latest/none")
	c.send(200, "GET /v1/proof/latest/v?since=1&tail=true&value=true")
	state := stateproof.Request{Values: true, Keys: [][]byte{[]byte("b")}}
	c.send(200, "POST /v1/proof/state?"+walkFresh+" "+string(state.Append(nil)), "Content-Type", stateproof.MediaType)
	state.AsOf = 1
	c.send(200, "POST /v1/proof/state?following=2 "+string(state.Append(nil)), "Content-Type", stateproof.MediaType)
	c.send(200, "GET /checkpoint?current=1")
	c.send(200, "GET /checkpoint?as_of_time=2000-01-01T00:00:00Z")
	c.send(200, "GET /v1/proof/history/%FF?as_of=1&limit=1&as_of_seq=1&"+walkFresh)
	c.send(200, "GET /v1/proof/history/v?as_of_time="+walkLater)
	c.send(400, "GET /v1/proof/history/v?seq=0")
	c.send(400, "GET /v1/proof/latest/v?seq=0")
	c.walkPages("/v1/proof/range?start=a&end=z&as_of=1&" + walkFresh)
	c.send(200, "GET /v1/proof/range?prefix=a")
	c.send(200, "GET /v1/proof/range?compact=1")
	c.send(200, "GET /v1/proof/range")
	for _, path := range []string{"/verify/v", "/v1/proof/latest/v", "/v1/proof/range"} {
		c.send(400, "GET "+path+"?as_of_time="+walkLater)
	}
	c.send(400, "GET /verify/v?as_of_seq=1")
	c.send(400, "GET /v1/proof/latest/v?as_of_seq=1")
	c.send(200, "GET /v1/proof/range?as_of_seq=1")
	c.send(200, "GET /v1/proof/evidence?neighbors=1&partial_prefix=1&values=1&as_of_time="+walkLater)
	c.send(200, "GET /v1/proof/evidence?neighbors=1&prefix=%FF&start=%FF&end=%FF%FF&history=1&from_time=2020-01-01T00:00:00Z&to_time="+walkLater)
	c.send(400, "GET /v1/proof/evidence?neighbors=1&prefix=a").WantProblem(400, "unsafe_prefix")
	c.send(422, "GET /v1/proof/evidence?neighbors=1&partial_prefix=1&from_time="+walkLater)
	c.send(200, "GET /v1/proof/consistency?from=1&to=3&"+walkFresh)
	c.send(200, "GET /v1/proof/consistency?from=0")
	c.send(400, "GET /v1/proof/consistency?from=3&to=1")
	for _, path := range []string{"/checkpoint", "/checkpoint/key/changes", "/tile/0/000.p/1", "/tile/entries/000.p/1"} {
		c.send(200, "GET "+path+"?"+walkFresh)
	}
	c.send(404, "GET /tile/0/999")
}

func (c *contract) walkLists() {
	c.walkPages("/v1/history/v?values=1&" + walkFresh)
	c.walkPages("/v1/history/v?reverse=1")
	c.send(200, "GET /v1/history/v?before=2", "Accept", walkLines)
	c.send(200, "GET /v1/history/v?as_of_seq=9&json=1&from_time=2000-01-01T00:00:00Z&to_time="+walkLater)
	c.send(200, "GET /v1/history/v?unreadable_times=1&unreadable_paths=1&op=put&where=a:1&filter=a%3E0&as_of_time="+walkLater)
	c.send(404, "GET /v1/history/none")
	c.send(200, `POST /v1/get {"keys":["b","absent"]}`)
	c.send(200, `POST /v1/get?max_value_size=0 {"keys":["b"]}`)
	c.send(200, `POST /v1/get?json=1&as_of_seq=0&consistency=stale&max_staleness=1s {"keys_b64":["/w=="]}`, "X-Scribe-If-Position", "start")
	c.send(200, "POST /v1/get?as_of_time="+walkLater+` {"keys":[]}`)
	c.send(409, `POST /v1/get {"keys":["b"]}`, "X-Scribe-If-Position", "0-0123456789abcdef")
	c.send(409, `POST /v1/batch {"ops":[{"op":"delete","key":"b"}]}`, "X-Scribe-If-Position", "0-0123456789abcdef")
	c.walkPages("/v1/range?start=a&end=z&reverse=true")
	c.send(200, "GET /v1/range?as_of_seq=0")
	c.send(200, "GET /v1/range?as_of_time="+walkLater)
	c.walkPages("/v1/entries?from=0")
	for _, path := range []string{"/v1/range", "/v1/entries"} {
		c.send(200, "GET "+path+"?to_time="+walkLater+"&"+walkFilters)
		c.send(200, "GET "+path+"?prefix=none")
		c.send(200, "GET "+path, "Accept", walkLines)
		c.send(400, "GET "+path+"?limit=0")
	}
	c.send(200, "GET /v1/watch?from=0&"+walkFilters)
	c.send(200, "GET /v1/watch?from=0", "Accept", walkLines, "Last-Event-ID", "1").WantHeader("X-Scribe-From", "2")
	c.send(200, "GET /v1/watch?cursor=start")
	c.send(200, "GET /v1/watch?from=0&whole_batches=1&until=1")
	c.send(200, "GET /v1/entries?from=1000000")
	for _, path := range []string{"/v1/watch", "/v1/entries", "/v1/history/b"} {
		c.send(409, "GET "+path+"?cursor=0-0123456789abcdef")
	}
	c.send(400, "GET /v1/watch?to_time="+walkLater)
}

func (c *contract) walkAccounts() {
	c.send(201, `POST /v1/batch {"ops":[{"op":"add","key":"wallets/ann","amount":"0"}]}`)
	c.send(200, `PUT /v1/accounts?new_book=node {"records":"transfers/","accounts":[{"prefix":"wallets/","unit":"EUR","min":"0"}]}`)
	c.send(200, "GET /v1/accounts?"+walkFresh)
	c.send(200, "GET /v1/units/wallets/ann?"+walkFresh)
	c.send(409, `POST /v1/batch {"ops":[{"op":"add","key":"wallets/ann","amount":"1"}]}`)
	c.walkTransfers()
	c.send(200, "DELETE /v1/accounts?records=transfers/")
	c.send(404, "DELETE /v1/accounts?records=transfers/")
}

// walkTransfers needs the book of walkAccounts. Its list has every outcome.
func (c *contract) walkTransfers() {
	const (
		proofs  = "?since=1&prove=state&view= "
		payment = `{"key":"transfers/1","adds":[{"key":"wallets/ann","amount":"-30"},{"key":"wallets/bob","amount":"30"}],"data":"tea"}`
	)
	c.send(200, "PATCH /v1/terms/wallets/ann"+proofs+`{"min":"-100"}`)
	c.send(200, "POST /v1/transfers"+proofs+payment)
	c.send(200, "POST /v1/transfers"+proofs+`{"transfers":[`+strings.Join([]string{
		payment,
		strings.ReplaceAll(payment, "30", "31"),
		`{"key":"transfers/2","adds":[{"key":"wallets/bob","amount":"-31"},{"key":"wallets/ann","amount":"31"}]}`,
		`{"key":"transfers/3","hold":{"action":"reserve","timeout":60},"adds":[{"key":"wallets/ann","amount":"-9"}]}`,
		`{"key":"transfers/3","hold":{"action":"capture","step":"a"},"adds":[{"key":"wallets/bob","amount":"4"}]}`,
		`{"key":"transfers/3","hold":{"action":"void"}}`,
		`{"key":"transfers/4","sweep":{"from":"wallets/bob","to":"wallets/ann"}}`,
		`{"key":"transfers/5","hold":{"action":"capture"},"adds":[{"key":"wallets/bob","amount":"4"}]}`,
	}, ",")+"]}")
	c.send(200, `PATCH /v1/terms/wallets/ann {"state":"frozen"}`)
}

func (c *contract) walkQueries() {
	c.send(201, `POST /v1/admin/indexes {"name":"users","prefix":"a","fields":[{"path":"user.id","type":"number"}]}`)
	c.send(409, `POST /v1/admin/indexes {"name":"users","prefix_b64":"/w==","fields":[{"path":"user.id"}]}`)
	c.send(201, `PUT /v1/kv/a/2 {"user":{"id":42}}`)
	e2e.Eventually(c.t, func() string {
		if !strings.Contains(string(c.send(200, "GET /v1/index").Body), `"ready"`) {
			return "the index is not ready"
		}
		return ""
	})
	c.send(200, "GET /v1/index?"+walkFresh)
	c.walkPages("/v1/index/users?from=1&to=50&history=1&reverse=1&as_of_seq=999")
	c.send(200, "GET /v1/index/users?eq=42&as_of_time="+walkLater+"&to_time="+walkLater+"&"+walkFilters)
	c.send(200, "GET /v1/index/users?eq=42&uncovered=1")
	c.send(200, "GET /v1/index/users", "Accept", walkLines)
	c.send(200, "GET /v1/proof/index/users?supplement=1&eq=42&values=1&as_of=1")
	c.send(200, "GET /v1/proof/index/users?eq=42&limit=1&view=AQA").WantHeader("Content-Type", stateproof.MediaType)
	c.send(200, "GET /v1/proof/index/users?from=1&to=50&history=1&as_of_seq=999&"+walkFresh)
	for bound, target := range map[string]string{"start": "/v1/proof/index/users?limit=1", "end": "/v1/proof/index/users?limit=1&reverse=1"} {
		var first struct{ Page struct{ Start, End []byte } }
		c.check(target, json.Unmarshal(c.send(200, "GET "+target).Body, &first))
		next := map[string][]byte{"start": first.Page.End, "end": first.Page.Start}[bound]
		c.send(200, "GET "+target+"&"+bound+"="+url.PathEscape(string(next)))
	}
	for _, target := range []string{"/v1/proof/evidence?prefix=a&partial_prefix=1", "/v1/proof/index/users?eq=42"} {
		c.send(200, "GET "+target+"&extract=1&total=user.id", "Accept", "application/vnd.scribe.evidence+json")
	}
	c.send(400, "GET /v1/proof/index/users?as_of_time="+walkLater)
	for _, path := range []string{"/v1/range", "/v1/entries"} {
		c.send(200, "GET "+path+"?prefix=a&where=user.id:42").WantHeader("X-Scribe-Index", "users")
		c.send(200, "GET "+path+"?index_rows=1")
	}
	c.send(200, "GET /v1/watch?from=0&index_rows=1")
	c.send(200, "DELETE /v1/admin/indexes/users")
	c.send(404, "GET /v1/index/users")
	c.send(404, "GET /v1/proof/index/users")
}

// walkSubjects erases a subject, and returns its id.
func (c *contract) walkSubjects() string {
	c.send(201, "PUT /v1/erasable/p/1?wait=checkpoint&since=1&prove=state&view= hello", "Content-Type", "text/plain", "X-Scribe-Subject", "ann")
	c.send(201, `POST /v1/batch {"ops":[{"op":"put","key":"p/2","value":"v","subject":"ben"}]}`)
	id := c.send(200, "GET /v1/kv/p/1").Header.Get("X-Scribe-Subject-Id")
	read := func() {
		for _, target := range []string{"range?", "history/p/1?values=1&", "entries?", "entries?stored=1&", "watch?from=0&stored=0&"} {
			c.send(200, "GET /v1/"+target+"subject_id="+id)
		}
		c.send(200, "GET /v1/proof/latest/p/1?value=true")
	}
	read()
	c.send(404, "GET /v1/index/none?subject_id="+id)
	c.send(404, "GET /v1/proof/erasure/"+id)
	c.send(200, `POST /v1/admin/subjects/describe {"subject":"ann"}`)
	c.send(200, `POST /v1/admin/subjects/hold {"subject":"ben"}`)
	c.send(409, `POST /v1/admin/subjects/erase {"subject":"ben"}`)
	c.send(200, `POST /v1/admin/subjects/release {"subject":"ben"}`)
	c.send(200, `POST /v1/admin/subjects/erase {"subject":"ann","scan_older":true}`)
	c.send(200, `POST /v1/admin/subjects/plaintext {"cursor":"0.0.`+id+`"}`)
	c.send(410, "GET /v1/kv/p/1")
	c.send(200, `POST /v1/subjects/records?keys_only=0&json=1&indexed_only=true&limit=1&consistency=stale&max_staleness=1m {"subject":"ann"}`)
	c.send(200, `POST /v1/subjects/records?cursor=1&plaintext_keys=true {"subject":"ann"}`)
	c.send(200, `POST /v1/subjects/erased {"subjects":["ann","ben"]}`)
	c.send(200, "GET /v1/watch?from=0&erasures=1&prefix=none/")
	c.send(409, "PUT /v1/kv/p/1 again", "X-Scribe-Inherit-Subject", "1")
	for _, header := range []string{"X-Scribe-Inherit-Subject", "X-Scribe-No-Subject"} {
		c.send(201, "PUT /v1/kv/p/2 v", header, "1")
		c.send(201, "PUT /p2 v", header, "1", "Content-Type", "text/plain")
		c.send(201, `POST /v1/batch {"ops":[{"op":"put","key":"p/2","value":"v"}]}`, header, "1")
	}
	read()
	c.send(200, "GET /v1/proof/erasure/"+id+"?"+walkFresh)
	c.send(200, "POST /v1/proof/erasure?"+walkFresh+` {"subject_ids":["`+id+`"],"size":1}`)
	c.walkPages("/v1/admin/subjects?" + walkFresh)
	return id
}

func (c *contract) walkKeyStore(erasedID string) {
	lines := strings.Fields(string(c.send(200, "GET /v1/admin/keystore/backup").Body))
	c.send(200, "POST /v1/admin/keystore/restore ["+strings.Join(lines[:len(lines)-1], ",")+"]")
	c.send(200, "POST /v1/admin/keystore/sweep")
	c.send(200, "POST /v1/admin/keystore/loss?dry_run=true&whole_store=true")
	c.send(200, "POST /v1/admin/keystore/rotate")
	c.send(200, `POST /v1/admin/subjects/replay {"subject_id":"`+erasedID+`","erased_through":1,"hold":false}`)
}

// walkPendingErasure erases a subject while the key store keeps its keys, as it does after a takeover.
func (c *contract) walkPendingErasure(keyStore string) {
	c.send(201, "PUT /v1/erasable/p/3 v", "X-Scribe-Subject", "cyd")
	id := c.send(200, "GET /v1/kv/p/3").Header.Get("X-Scribe-Subject-Id")
	store, err := objstore.NewDir(vfs.NewOS(), keyStore, objstore.DirOptions{})
	testkit.NoError(c.t, err)
	e2e.Eventually(c.t, func() string { // the leader renews the record meanwhile
		r, err := ownership.Read(c.t.Context(), store)
		if r.KeepsFormer = true; err == nil {
			_, err = ownership.Write(c.t.Context(), store, r, r)
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
	c.send(202, `POST /v1/admin/subjects/erase {"subject":"cyd"}`)
	c.send(202, `POST /v1/admin/subjects/replay {"subject_id":"`+id+`","erased_through":1,"hold":false}`)
}

// walkChecklist restores a backup of s, because only a restored ledger has a checklist.
func (c *contract) walkChecklist(t *testing.T, s *e2e.Process) {
	c.send(409, "POST /v1/admin/checklist?mark=original-lost")
	backup := t.TempDir()
	s.CLI(0, "backup", backup, "--no-subject-keys")
	restored := newContract(t, e2e.Start(t, e2e.Options{Args: []string{"--restore-from", backup}}))
	restored.seen = c.seen
	restored.send(400, "POST /v1/admin/checklist?mark=archive")
	restored.send(200, "POST /v1/admin/checklist?mark=original-lost")
	restored.send(200, "GET /cluster/status")
}

func (c *contract) walkOperations(self uint64) {
	for _, task := range []string{"compact?full=1", "stores/take?discard_former=1", "tier?evict=1", "scrub", `backup {"entries":1,"segments":[]}`} {
		c.send(200, "POST /v1/admin/"+task)
	}
	c.send(204, "POST /v1/admin/backup/complete")
	c.send(400, `POST /v1/admin/backup {"entries":-1}`)
	for _, path := range strings.Fields(`/v1/admin/tier /v1/admin/stores /v1/manifest /v1/segments /cluster/status /cluster/members /cluster/leader /health
		/livez /readyz /metrics /metrics/prometheus /checkpoint/key /v1/openapi.yaml /v1/whoami /cluster/diagnosis /`) {
		c.send(200, "GET "+path)
	}
	c.send(200, "GET /v1/admin/debug/log")
	c.send(200, "GET /v1/admin/debug/heap?seconds=1")
	c.send(400, "GET /v1/admin/debug/cpu?seconds=31")
	c.send(200, "GET /cluster/relay/1/v1/admin/debug/heap?seconds=1")
	c.send(200, "GET /health?probe_keys=1")
	c.send(200, "GET /cluster/relay/1/health?probe_keys=1")
	c.send(400, "GET /cluster/relay/1/v1/kv/a")
	c.send(200, "GET /metrics", "Accept", "text/plain")
	c.send(200, "GET /", "Accept", "text/html")
	c.send(302, "GET /", "Accept", "text/html", "X-Forwarded-Prefix", "/ledger")
	c.send(200, fmt.Sprintf(`POST /cluster/join {"node_id":9,"raft_addr":%q,"learner":true}`, e2e.FreePorts(c.t, 1)[0]))
	c.send(200, `POST /cluster/demote {"node_id":9}`)
	c.send(200, `POST /cluster/leave {"node_id":9}`)
	c.send(200, "POST /cluster/upgrade/confirm")
	c.send(200, `POST /cluster/failover {"abort":true,"confirm":true}`)
	c.send(404, `POST /cluster/promote {"node_id":8}`)
	c.send(200, fmt.Sprintf(`POST /cluster/promote {"node_id":%d}`, self))
	c.send(200, fmt.Sprintf(`POST /cluster/transfer {"node_id":%d}`, self))
}

// walkRotation rotates the signing key on the member that holds it. Without TLS, the key is not
// shared.
func (c *contract) walkRotation(members []*e2e.Peer) {
	for _, p := range members {
		if strings.Contains(string(p.Get("/health").Body), `"has_key":true`) {
			there := &contract{t: c.t, node: p.Process, doc: c.doc, seen: c.seen}
			if p.Process == c.node {
				there = c
			}
			there.send(200, `POST /v1/admin/signing/rotate {"overlap":"1h"}`)
			return
		}
	}
}

func (c *contract) walkAccess() {
	bearer := func(a *e2e.Response) []string {
		var made struct{ Key string }
		c.check(a.What, json.Unmarshal(a.Body, &made))
		return []string{"Authorization", "Bearer " + made.Key}
	}
	admin := bearer(c.send(201, `POST /v1/admin/keys {"name":"alice","role":"admin"}`))
	c.send(201, `POST /v1/admin/keys {"name":"bob","role":"writer","prefixes":["b"],"partial_prefix":true,"expires":"`+walkLater+`"}`, admin...)
	writer := bearer(c.send(200, `POST /v1/admin/keys/bob/rotate {"overlap":"1h"}`, admin...))
	c.send(200, "GET /v1/admin/keys?"+walkFresh, admin...)
	c.send(200, "GET /v1/proof/access?"+walkFresh, writer...)
	c.send(201, "PUT /v1/kv/b", writer...)
	c.send(201, `POST /v1/batch {"ops":[{"op":"delete","key":"b"}]}`, writer...)
	c.send(200, "GET /v1/entries", writer...)
	answer := stateproof.AnswerRequest{Question: &stateproof.Question{Kind: stateproof.AskRange, Stale: true, Limit: 1}}
	c.send(200, "POST /v1/proof/answer?values=1&ledger_tree=false&"+walkFresh+" "+string(answer.Append(nil)), append(writer, "Content-Type", stateproof.AnswerMediaType)...)
	entries := stateproof.AnswerRequest{Included: []stateproof.Run{{First: 0, End: 1}}}
	c.send(200, "POST /v1/proof/answer?values=1&reservations=true "+string(entries.Append(nil)), append(admin, "Content-Type", stateproof.AnswerMediaType)...)
	auditor, err := witness.NewAuditor("acme", rand.Reader)
	c.check("an auditor's key", err)
	note, err := auditor.Cosign(string(c.send(200, "GET /checkpoint?current=1", admin...).Body), time.Now())
	c.check("a confirmation", err)
	confirmed, _, _ := tlog.ParseCheckpoint(note)
	c.send(204, fmt.Sprintf(`POST /v1/audits {"auditor":%q,"checkpoint":%q}`, auditor.Verifier(), note), admin...)
	c.send(200, fmt.Sprintf(`POST /v1/proof/audit {"auditor":%q,"seqs":[%d]}`, auditor.Verifier(), confirmed.Size-1), writer...)
	c.send(200, "GET /v1/audits?"+walkFresh, writer...)
	c.send(204, "GET /v1/proof/access?if_limited=1", admin...)
	tenant := bearer(c.send(201, `POST /v1/admin/keys {"name":"shop","tenant":"shop","append_only":true,"manage_subjects":true}`, admin...))
	c.send(200, "GET /v1/whoami", tenant...)
	c.send(201, `POST /v1/admin/tenants {"name":"acme"}`, admin...)
	c.send(200, "GET /v1/admin/tenants?limit=1&"+walkFresh, admin...)
	c.send(200, "GET /v1/admin/tenants?cursor=acme", admin...)
	c.send(200, "GET /v1/admin/tenants/shop", admin...)
	c.send(200, "POST /v1/admin/tenants/acme/close?cursor=0", admin...)
	c.send(403, "PUT /v1/kv/c", writer...)
	c.send(401, "GET /v1/range")
	c.send(200, "GET /health")
	c.send(409, "DELETE /v1/admin/keys/alice", admin...)
	c.send(200, "DELETE /v1/admin/keys/bob", admin...)

	var saved struct {
		LedgerID    string          `json:"ledger_id"`
		Revocations json.RawMessage `json:"revocations"`
	}
	testkit.NoError(c.t, json.Unmarshal(c.send(200, "GET /v1/admin/subjects", admin...).Body, &saved))
	c.send(200, `POST /v1/admin/revocations {"ledger_id":"`+saved.LedgerID+`","revocations":`+string(saved.Revocations)+`}`, admin...)
}

// TestIgnoredWarning checks that scribe warns when the server ignored one of its parameters.
func TestIgnoredWarning(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Scribe-Ignored", "reverse")
		fmt.Fprint(w, `{"entries":[]}`)
	}))
	defer server.Close()
	if code, _, errs := e2e.Run(t, nil, "scribe", "range", "--reverse", "--endpoint", server.URL); code != 0 || !strings.Contains(errs, "does not support reverse") {
		t.Errorf("exit status %d, %q", code, errs)
	}
}

// walkFailback sends failback requests to a node that has already rejoined.
func (c *contract) walkFailback() {
	var state map[string]any
	c.send(200, "GET /v1/admin/failback").Decode(&state)
	former, order := strings.Repeat("0", 31)+"1", `POST /v1/admin/failback {"cluster_id":%q,"members":[{"node_id":1}]}`
	c.send(200, fmt.Sprintf(order, state["cluster_id"]))
	c.send(409, fmt.Sprintf(order, former))
	c.send(400, "GET /v1/admin/tail/IDENTITY")
	c.send(409, "GET /v1/admin/tail/"+former)
	if err := os.CopyFS(c.node.Dir, fstest.MapFS{"tails/" + former + ".tail": {Data: []byte("saved")}}); err != nil {
		c.t.Fatal(err)
	}
	c.send(200, "GET /v1/admin/tail/"+former+"?from=1").WantBody("saved")
	c.send(200, "GET /v1/admin/reconcile?from=0&key=s")
	c.send(201, `POST /v1/admin/reconcile {"batch":{"ops":[{"op":"put","key":"reconciled","value":"v"}]}}`, "X-Scribe-Commit", "1")
	c.send(412, "PUT /v1/kv/v", "X-Scribe-If-Unchanged-Since", "0")
}
