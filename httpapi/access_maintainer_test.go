package httpapi

import "testing"

// TestMaintainerRole checks that the role can neither add a member nor change a member's address.
func TestMaintainerRole(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	add := func(body string) reply {
		return doRequest(api, "POST "+keysPath, body, bearer(ring["admin"]), jsonType)
	}
	const body = `{"name":"oncall","role":"maintainer"}`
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
