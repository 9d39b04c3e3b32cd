package bulk_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestImportAndExport(t *testing.T) {
	server := nodetest.Start(t, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{})})
	c, ctx, notes := server.Connect(client.Options{Rounds: 1}), t.Context(), ""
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
		var entries []string
		for e, err := range c.Range(ctx, client.RangeOptions{Prefix: prefix + "p/", Start: prefix + "p/2"}) {
			testkit.NoError(t, err)
			entries = append(entries, fmt.Sprintf("%s=%s(%s,%t,%t)", e.Key, e.Value, e.Subject, e.SubjectID != "", e.Erased))
		}
		got := strings.Join(entries, " ")
		if want := prefix + `p/2={"id":"2","who":"bob"}(bob,true,false) ` + prefix + `p/3={"id":"3","who":"carol"}(,false,false)`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	export(datafile.WriteOptions{Format: datafile.CSV}, "omits the subjects")
	wantResult("key,value,who\nq/1,v,dan\n", bulk.ImportOptions{File: datafile.ReadOptions{Subject: column}}, bulk.Result{Added: 1}, "")
	wantResult("key,value\nq/1,v\n", bulk.ImportOptions{File: datafile.ReadOptions{Subject: constant}}, bulk.Result{Updated: 1}, "")

	_, err = c.EraseWithOptions(ctx, client.Subject{Name: "alice"}, client.EraseOptions{AcceptPlaintext: true})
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
	_, err = c.EraseWithOptions(ctx, client.Subject{Name: "alice"}, client.EraseOptions{AcceptPlaintext: true})
	testkit.NoError(t, err)
	_, err = c.Delete(ctx, "p/8", client.DeleteOptions{})
	testkit.NoError(t, err)
	wantResult(table+"8,alice\n4,alice\n5,eve\n", rows, bulk.Result{Unchanged: 1, Added: 1, Erased: 3}, "erased subjects are skipped (3)")
}
