package httpapi

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// TestMaintainerRole checks that the role needs its feature level, and that it can neither add a
// member nor change a member's address.
func TestMaintainerRole(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: Always(m)})
	add := func(body string) reply {
		return doRequest(api, "POST "+keysPath, body, bearer(ring["admin"]), jsonType)
	}
	const body = `{"name":"oncall","role":"maintainer"}`
	m.status.Level = access.LevelMaintainer - 1
	add(body).wantProblem(t, 400, codeBadRequest)
	m.status.Level = access.LevelMaintainer
	add(`{"name":"oncall","role":"maintainer","prefixes":["a"]}`).wantProblem(t, 400, codeBadRequest)
	key := bearer(add(body).wantStatus(t, 201).decodeJSON(t)["key"].(string))

	doRequest(api, "POST /v1/admin/seal", "", key).wantStatus(t, 200)
	for _, join := range []string{
		`{"node_id":4,"raft_addr":"h:1","learner":true}`,
		`{"node_id":1,"raft_addr":"h:1","http_addr":"h:2"}`,
	} {
		doRequest(api, "POST /cluster/join", join, key, jsonType).wantProblem(t, 403, codeForbidden)
	}
}

func TestAllowAddsRequiresItsLevel(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: Always(m)})
	add := func() reply {
		return doRequest(api, "POST "+keysPath, `{"name":"app","role":"writer","append_only":true,"allow_adds":true}`,
			bearer(ring["admin"]), jsonType)
	}
	m.status.Level = access.LevelAllowAdds - 1
	add().wantProblem(t, 400, codeBadRequest)
	m.status.Level = access.LevelAllowAdds
	add().wantStatus(t, 201)
}
