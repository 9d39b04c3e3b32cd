package subjects

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestImportAndExport(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	c, notes := n.connect(client.Options{}, nil), ""
	observer := bulk.Observer{Note: func(text string) { notes += text + "\n" }}
	wantNote := func(part string) {
		t.Helper()
		if !strings.Contains(notes, part) || part == "" && notes != "" {
			t.Errorf("the notes are %q, want %q", notes, part)
		}
		notes = ""
	}
	run := func(input string, o bulk.ImportOptions) (bulk.Result, error) {
		o.Observer, o.Stdin = observer, strings.NewReader(input)
		return bulk.Import(ctx, c, []string{"-"}, o)
	}
	wantResult := func(input string, o bulk.ImportOptions, want bulk.Result, note string) {
		t.Helper()
		want.Records = want.Added + want.Updated + want.Unchanged + want.Kept + want.Erased
		if got, err := run(input, o); got != want || err != nil {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
		wantNote(note)
	}
	wantError := func(input string, o bulk.ImportOptions, part string) {
		t.Helper()
		if _, err := run(input, o); err == nil || !strings.HasPrefix(err.Error(), "nothing was written") || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want %q", err, part)
		}
		notes = ""
	}
	export := func(o datafile.WriteOptions, note string) string {
		t.Helper()
		var out strings.Builder
		_, err := bulk.Export(ctx, c, &out, bulk.ExportOptions{Observer: observer, Range: client.RangeOptions{Prefix: "p/"}, File: o})
		testkit.NoError(t, err)
		wantNote(note)
		return out.String()
	}

	key, err := datafile.ParseTemplate("p/{id}")
	testkit.NoError(t, err)
	column, err := datafile.FieldTemplate("Who")
	testkit.NoError(t, err)
	constant, err := datafile.ParseSubjectTemplate("carol")
	testkit.NoError(t, err)
	const table = "id,who\n1,alice\n2,bob\n"
	rows, plain := bulk.ImportOptions{File: datafile.ReadOptions{Key: key, Subject: column}}, bulk.ImportOptions{File: datafile.ReadOptions{Key: key}}
	wantError(table+"3,\n", rows, "line 4: the subject needs the field")
	wantError(table+"3,carol \n", rows, "line 4: a subject must not start or end with a space")
	wantError(`{"key":"k","value":"v","subject":null}`, bulk.ImportOptions{}, "the subject is not a name")
	wantResult("id,who\n1,alice\n3,carol\n", plain, bulk.Result{Added: 2}, "")
	wantResult(table, rows, bulk.Result{Added: 1, Updated: 1}, "cannot be erased")
	wantResult(table, rows, bulk.Result{Unchanged: 2}, "")
	wantError(table, plain, "would replace the encrypted value")

	for prefix, format := range map[string]datafile.Format{"csv/": datafile.CSV, "json/": datafile.NDJSON} {
		note := map[datafile.Format]string{datafile.CSV: "empty subject"}[format]
		wantResult(export(datafile.WriteOptions{Format: format, Shape: datafile.ShapeEntries}, ""), bulk.ImportOptions{Prefix: prefix}, bulk.Result{Added: 3}, note)
		got, err := describeList(c.Range(ctx, client.RangeOptions{Prefix: prefix + "p/", Start: prefix + "p/2"}), 0)
		if want := prefix + `p/2={"id":"2","who":"bob"}(bob,true,false) ` + prefix + `p/3={"id":"3","who":"carol"}(,false,false)`; got != want {
			t.Errorf("got %s, %v", got, err)
		}
	}
	export(datafile.WriteOptions{Format: datafile.CSV}, "omits the subjects")
	wantResult("key,value,who\nq/1,v,dan\n", bulk.ImportOptions{File: datafile.ReadOptions{Subject: column}}, bulk.Result{Added: 1}, "")
	wantResult("key,value\nq/1,v\n", bulk.ImportOptions{File: datafile.ReadOptions{Subject: constant}}, bulk.Result{Updated: 1}, "")

	_, err = c.Erase(ctx, client.Subject{Name: "alice"})
	testkit.NoError(t, err)
	if out := export(datafile.WriteOptions{}, "erased were skipped (1)"); strings.Count(out, "\n") != 2 {
		t.Errorf("exported %s", out)
	}
	var listed []byte
	for e, err := range c.Range(ctx, client.RangeOptions{Prefix: "p/"}) {
		testkit.NoError(t, err)
		line, err := e.MarshalJSON()
		testkit.NoError(t, err)
		listed = append(listed, line...)
	}
	wantResult(string(listed), bulk.ImportOptions{}, bulk.Result{Unchanged: 2}, "were erased")
	keeping := rows
	keeping.KeepExisting = true
	wantResult(table, keeping, bulk.Result{Unchanged: 1, Kept: 1}, "")
	wantResult(table, rows, bulk.Result{Unchanged: 1, Erased: 1}, "erased subjects are skipped (1)")
	reviving := rows
	reviving.IncludeErased = true
	wantResult(table, reviving, bulk.Result{Unchanged: 1, Updated: 1}, "get new values (1)")
	wantResult(table+"8,alice\n", rows, bulk.Result{Unchanged: 2, Erased: 1}, "erased subjects are skipped (1)") // despite a later write
	wantResult(table+"8,alice\n", reviving, bulk.Result{Unchanged: 2, Added: 1}, "")

	// Neither a deleted key nor a new one brings the subject back.
	_, err = c.Erase(ctx, client.Subject{Name: "alice"})
	testkit.NoError(t, err)
	_, err = c.Delete(ctx, "p/8", client.DeleteOptions{})
	testkit.NoError(t, err)
	wantResult(table+"8,alice\n4,alice\n5,eve\n", rows, bulk.Result{Unchanged: 1, Added: 1, Erased: 3}, "erased subjects are skipped (3)")
}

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
