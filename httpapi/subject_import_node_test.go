package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestImportSkipsASubjectThatIsErasedMeanwhile(t *testing.T) {
	n := startNode(t)
	ann := n.put("p/profile", "x", "ann")
	c := n.as("root", "admin", "")
	writer := c.as("app", "writer", `,"prefixes":["p/"]`).secret
	// The erasure follows the import's comparison, and precedes its first write.
	erase := sync.OnceFunc(func() { c.admin(200, "erase", "ann") })
	app, err := client.New([]string{n.url}, client.Options{HTTPClient: &http.Client{Transport: beforeRequest(func(r *http.Request) {
		if r.Header.Set("Authorization", "Bearer "+writer); r.URL.Path == "/v1/stream" {
			erase()
		}
	})}})
	testkit.NoError(t, err)
	var input, notes string
	for i := range 300 { // enough for their keys to be prepared before the write
		input += fmt.Sprintf(`{"key":"p/%d","value":"v","subject":"%s"}`+"\n", i, map[bool]string{true: "ann", false: "bob"}[i%100 == 99])
	}
	got, err := bulk.Import(t.Context(), app, []string{"-"}, bulk.ImportOptions{Stdin: strings.NewReader(input),
		Observer: bulk.Observer{Note: func(text string) { notes += text }}})
	if want := (bulk.Result{Records: 300, Added: 297, Erased: 3}); got != want || err != nil || !strings.Contains(notes, "are skipped (3)") {
		t.Fatalf("got %+v, %v and the notes %q, want %+v", got, err, notes, want)
	}
	c.want(404, "GET /v1/kv/p/299")
	c.want(409, "PUT /v1/kv/p/299 v", of("ann"), "X-Scribe-Unless-Erased: 1").has(`"subject_erased"`)
	c.want(400, "PUT /v1/kv/p/299 v", of("ann"), "X-Scribe-Unless-Erased: yes")
	c.want(200, "POST /v1/admin/subjects/describe "+`{"subject_id":"`+ann+`"}`).lacks(`"ann"`) // no key holds the name
}

type beforeRequest func(*http.Request)

func (before beforeRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	before(r)
	return http.DefaultTransport.RoundTrip(r)
}

func TestImportWithoutSubjectsCannotReplaceADeletedErasedValue(t *testing.T) {
	n := startNode(t)
	n.put("p/1", "secret", "ann")
	n.admin(200, "erase", "ann")
	n.want(200, "DELETE /v1/kv/p/1")
	got, err := bulk.Import(t.Context(), n.connect(client.Options{}, nil), []string{"-"},
		bulk.ImportOptions{Stdin: strings.NewReader(`{"key":"p/1","value":"secret"}`)})
	if got.Refused != 1 || !client.IsCode(err, client.CodeSubjectRequired) {
		t.Errorf("got %+v, %v", got, err)
	}
	n.want(404, "GET /v1/kv/p/1")
}
