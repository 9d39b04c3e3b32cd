package httpapi

import (
	"strings"
	"testing"
)

// TestNeighborProofs checks that an access key with prefixes gets newest-version and range proofs
// only if an admin has allowed them, and only inside its prefixes.
func TestNeighborProofs(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	admin := func(path, body string) reply {
		return doRequest(api, "POST "+keysPath+path, body, bearer(ring["admin"]), jsonType)
	}
	secretOf := func(p reply) string { return bearer(p.decodeJSON(t)["key"].(string)) }
	const body = `{"name":"near","role":"reader","prefixes":["a","b","own/"],"partial_prefix":true,"neighbor_proofs":true}`
	admin("", `{"name":"all","role":"reader","neighbor_proofs":true}`).wantProblem(t, 400, codeBadRequest)
	admin("", body).wantStatus(t, 201)
	allowed := secretOf(admin("/near/rotate", "").wantStatus(t, 200))
	limited := secretOf(admin("", `{"name":"far","role":"reader","prefixes":["a","b","own/"],"partial_prefix":true}`).wantStatus(t, 201))
	if list := doRequest(api, "GET "+keysPath, "", bearer(ring["admin"])).body; strings.Count(list, `"neighbor_proofs":true`) != 1 {
		t.Errorf("the list does not show the option once: %s", list)
	}
	m.put("own/1", "v")
	m.enableSigning(t)
	for target, status := range map[string]int{
		"/v1/proof/latest/own/1":                                     200,
		"/v1/proof/latest/own/none":                                  200,
		"/v1/proof/range?prefix=own/":                                200,
		"/v1/proof/range?start=own/1&end=own/2":                      200,
		"/v1/proof/range?start=a&end=c":                              200, // two adjacent prefixes
		"/v1/proof/latest/own":                                       403,
		"/v1/proof/range":                                            403,
		"/v1/proof/range?prefix=own":                                 403,
		"/v1/proof/evidence?neighbors=1&prefix=own&partial_prefix=1": 403,
		"/v1/proof/evidence?neighbors=1":                             403,
		"/v1/proof/range?prefix=other/":                              403,
		"/v1/proof/range?start=own/":                                 403,
		"/v1/proof/range?end=b":                                      403,
		"/v1/proof/range?start=a&end=c%00":                           403,
		"/v1/proof/range?start=b&end=own/2":                          403,
		"/tile/entries/000.p/1":                                      403,
		"/v1/manifest":                                               403,
		"/v1/segments":                                               403,
	} {
		if p := doRequest(api, "GET "+target, "", allowed); p.status != status {
			t.Errorf("%s: %d %s, want %d", target, p.status, p.body, status)
		}
		doRequest(api, "GET "+target, "", limited).wantProblem(t, 403, codeForbidden)
	}
}
