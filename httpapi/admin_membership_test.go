package httpapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const jsonType = "Content-Type: application/json"

func TestMembershipChanges(t *testing.T) {
	r := newTestServer(t, nil)
	// the first change in a process runs an extra barrier
	r.do("POST", "/cluster/leave", `{"node_id":9}`).wantStatus(t, 200)
	for _, c := range []struct{ path, body, asks string }{
		{"join", `{"node_id":4,"raft_addr":"h:1","http_addr":"h:2","learner":true}`, "join 4 h:1 h:2 true"},
		{"join", ` { "raft_addr" : "[::1]:65535" , "node_id" : 18446744073709551615 } `,
			"join 18446744073709551615 [::1]:65535  false"},
		{"join", `{"node_id":4,"raft_addr":"h:1","http_addr":"","learner":false}`, "join 4 h:1  false"},
		{"leave", `{"node_id":4}`, "leave 4"},
		{"leave", `{"node_id":4,"force":false}`, "leave 4"},
		{"leave", `{"node_id":4,"force":true}`, "force leave 4"},
		{"leave", `{"node_id":4,"accept_split_brain":true}`, "split leave 4"},
		{"promote", `{"node_id":4}`, "promote 4"},
		{"transfer", `{"node_id":4}`, "transfer 4"},
		{"transfer", `{"node_id":0}`, "transfer 0"},
		{"transfer", `{}`, "transfer 0"},
		{"upgrade/confirm", ``, "confirm"},
		{"upgrade/confirm", `{}`, "confirm"},
		{"join", `{"instance":"a1","raft_addr":"h:1"}`, "join 0 h:1  false"},
	} {
		r.model.changed = nil
		barriers := r.model.barriers
		p := r.do("POST", "/cluster/"+c.path, c.body, jsonType).wantStatus(t, 200)
		if !slices.Equal(r.model.changed, []string{c.asks}) {
			t.Errorf("%s %s requested %q", c.path, c.body, r.model.changed)
		}
		m := p.decodeJSON(t)
		if members, _ := m["members"].([]any); len(members) != 1 || m["cluster_id"] != "c0ffee" || m["leader"] != 1.0 {
			t.Errorf("%s returned %s", c.path, p.body)
		}
		if strings.Contains(c.asks, " 4") != (m["node_id"] == 4.0) {
			t.Errorf("%s returned %s", c.path, p.body)
		}
		if r.model.barriers != barriers+1 {
			t.Errorf("%s returned a member list that may be stale", c.path)
		}
	}
	// Accept curl's default content type, and no content type.
	r.do("POST", "/cluster/leave", `{"node_id":4}`, "Content-Type: application/x-www-form-urlencoded").wantStatus(t, 200)
	r.do("POST", "/cluster/leave", `{"node_id":4}`).wantStatus(t, 200)
	r.do("POST", "/cluster/leave", `{"node_id":4}`, "Content-Type: application/json; charset=utf-8").wantStatus(t, 200)
	// this node, which may be unable to run a barrier afterwards
	r.do("POST", "/cluster/leave", `{"node_id":1}`).wantStatus(t, 200)
	r.waitIdle()
}

func TestMembershipRejections(t *testing.T) {
	r := newTestServer(t, nil)
	for _, c := range []struct{ path, body string }{
		{"leave", ``}, {"leave", `{}`}, {"leave", `{"node_id":0}`}, {"leave", `{"node_id":"4"}`}, {"leave", `{"node_id":-4}`},
		{"leave", `{"node_id":04}`}, {"leave", `{"node_id":4.0}`}, {"leave", `{"node_id":1e2}`},
		{"leave", `{"node_id":18446744073709551616}`}, {"leave", `{"node_id":4}x`}, {"leave", `{"node_id":4,"node_id":5}`},
		{"leave", `{"NODE_ID":4}`}, {"promote", `{"node_id":4,"force":true}`}, {"leave", `[{"node_id":4}]`}, {"leave", `4`},
		{"leave", `{"node_id":4`}, {"leave", `{"node_id":null}`}, {"leave", strings.Repeat(" ", maxChangeBody) + `{"node_id":4}`},
		{"promote", `{}`}, {"upgrade/confirm", `{"dry_run":true}`}, {"transfer", ``}, {"transfer", `{"node_id":"4"}`},
		{"join", `{"node_id":4}`}, {"join", `{"raft_addr":"h:1"}`}, {"join", `{"node_id":4,"raft_addr":"h"}`},
		{"join", `{"node_id":4,"raft_addr":"h:0"}`}, {"join", `{"node_id":4,"raft_addr":":1"}`},
		{"join", `{"node_id":4,"raft_addr":"h:65536"}`}, {"join", `{"node_id":4,"raft_addr":"h:1","http_addr":"h"}`},
		{"join", `{"node_id":4,"raft_addr":"http://h:1"}`}, {"join", `{"node_id":4,"raft_addr":"h:1","learner":"yes"}`},
		{"join", `{"node_id":4,"raft_addr":"h:1","learner":truer}`}, {"join", `{"node_id":4,"raft_addr":7}`},
		{"join", `{"node_id":4,"raft_addr":"` + strings.Repeat("h", maxAddr) + `:1"}`},
	} {
		r.do("POST", "/cluster/"+c.path, c.body, jsonType).wantProblem(t, 400, codeBadRequest)
	}
	r.do("POST", "/cluster/leave", `{"node_id":4}`, "Content-Type: text/plain").wantProblem(t, 415, codeMediaType)
	if len(r.model.changed) > 0 {
		t.Errorf("a bad request was passed on: %q", r.model.changed)
	}
	for _, path := range []string{"join", "leave", "promote", "transfer"} {
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			r.do(method, "/cluster/"+path, "").wantProblem(t, 405, codeMethodNotAllowed)
		}
		r.get("/cluster/"+path).wantHeaders(t, "Allow", "POST, OPTIONS")
	}
	for _, c := range []struct {
		err    error
		status int
		code   string
	}{
		{&nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "why"}, 400, codeBadRequest},
		{&nodeapi.ChangeError{Problem: nodeapi.Unknown, Reason: "why"}, 404, codeMemberUnknown},
		{fmt.Errorf("deep: %w", &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "why"}), 409, codeMemberConflict},
		{&nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}, 503, codeNoLeader},
		{&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "why"}, 504, codeOutcomeUnknown},
	} {
		r.model.changeErr = c.err
		m := r.do("POST", "/cluster/leave", `{"node_id":4}`, jsonType).wantProblem(t, c.status, c.code)
		if m["detail"] != "why" {
			t.Errorf("%v results in %v", c.err, m)
		}
	}
}

// A committed change is reported as successful even if this node cannot learn the current members.
func TestMembershipSucceedsWithoutBarrier(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "d"}
	// the node may not know about access keys yet
	r.do("POST", "/cluster/transfer", `{"node_id":2}`, jsonType).wantProblem(t, 503, codeNoLeader)
	r.model.fail = nil
	r.do("POST", "/cluster/transfer", `{"node_id":2}`, jsonType).wantStatus(t, 200)
	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "d"}
	r.do("POST", "/cluster/transfer", `{"node_id":2}`, jsonType).wantStatus(t, 200)
}
