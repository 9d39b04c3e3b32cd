package httpapi

import (
	"strings"
	"testing"
)

func TestWhoami(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: Always(m)})
	check := func(want string, headers ...string) {
		t.Helper()
		if got := doRequest(api, "GET /v1/whoami", "", headers...).wantStatus(t, 200).body; got != want+"\n" {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	check(`{"protected":false,"permissions":["inspect","inspect_neighbors","inspect_all","read","write","operate","add_members","administer"]}`)
	ring := protectModel(t, m)
	check(`{"protected":true,"permissions":[]}`)
	check(`{"protected":true,"name":"maintainer","role":"maintainer","permissions":["operate"]}`, bearer(ring["maintainer"]))
	check(`{"protected":true,"name":"writer-own","role":"writer","prefixes":["own/"],"permissions":["inspect","read","write"]}`,
		bearer(ring["writer-own"]))
	doRequest(api, "GET /v1/whoami", "", bearer("scribe_"+strings.Repeat("a", 52))).wantProblem(t, 401, codeUnauthenticated)
}
