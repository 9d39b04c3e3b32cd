package httpapi

import (
	"io"
	"net/http"
	"testing"
)

func stubConsole(path string) http.Handler {
	if path != "/ui" && path != "/ui/a.js" {
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		_, _ = io.WriteString(w, path)
	})
}

func TestConsoleNeedsNoCredentials(t *testing.T) {
	m := newModel()
	protectModel(t, m)
	api := New(Options{Backend: serving(m), Console: stubConsole})
	for request, want := range map[string]string{"GET /": "/ui", "GET /ui?a=b": "/ui", "GET /ui/a.js": "/ui/a.js"} {
		if got := doRequest(api, request, "", "Accept: text/html,*/*;q=0.8").wantStatus(t, 200).body; got != want {
			t.Errorf("%s served %q, want %q", request, got, want)
		}
	}
	doRequest(api, "GET /", "", "Accept: text/html", "X-Forwarded-Prefix: /ledger").wantStatus(t, 302).wantHeaders(t, "Location", "/ledger/ui")
	doRequest(api, "GET /ui/../v1/range", "").wantProblem(t, 404, codeNoRoute)
	for _, request := range []string{"GET /", "GET /uid", "PUT /ui", "POST /ui/a.js"} {
		doRequest(api, request, "", "Accept: */*").wantProblem(t, 401, codeUnauthenticated)
	}
}

func TestConsoleFollowsHostPolicy(t *testing.T) {
	// The requests of doRequest have the host example.com.
	for host, status := range map[string]int{"example.com": 200, "example.org": 403} {
		api := New(Options{Backend: serving(newModel()), Console: stubConsole, Hosts: NewHostPolicy([]string{host}, nil)})
		doRequest(api, "GET /ui", "").wantStatus(t, status)
	}
}

func TestScriptsGetNoBasicChallenge(t *testing.T) {
	m := newModel()
	protectModel(t, m)
	got := doRequest(New(Options{Backend: serving(m)}), "GET /v1/range", "", "X-Requested-With: a").wantStatus(t, 401)
	if challenges := got.header.Values("WWW-Authenticate"); len(challenges) != 1 || challenges[0] != `Bearer realm="Scribe Ledger"` {
		t.Errorf("challenges: %q", challenges)
	}
}
