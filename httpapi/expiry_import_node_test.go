package httpapi_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestImportAfterExpiry(t *testing.T) {
	n := startNode(t)
	c := n.connect(client.Options{}, nil)
	ann, bob := n.put("t/1", "old", "ann"), n.put("t/2", "old", "bob")
	n.replayExpiry(ann)
	n.replayStatus(bob, erasedThenExpired)
	wantImport := func(input string, o bulk.ImportOptions, want bulk.Result) {
		t.Helper()
		o.Stdin = strings.NewReader(input)
		got, err := bulk.Import(t.Context(), c, []string{"-"}, o)
		if err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", input, got, err, want)
		}
	}

	var listed strings.Builder
	n.put("t/3", "new", "ann")
	for e, err := range c.Range(t.Context(), client.RangeOptions{Prefix: "t/"}) {
		testkit.NoError(t, err)
		testkit.NoError(t, json.NewEncoder(&listed).Encode(e))
	}
	wantImport(listed.String(), bulk.ImportOptions{Prefix: "copy/"}, bulk.Result{Records: 1, Added: 1})

	key, err := datafile.ParseTemplate("t/{id}")
	testkit.NoError(t, err)
	who, err := datafile.FieldTemplate("who")
	testkit.NoError(t, err)
	const people = `{"id":1,"who":"ann"}` + "\n" + `{"id":2,"who":"bob"}` + "\n"
	wantImport(people, bulk.ImportOptions{File: datafile.ReadOptions{Key: key, Subject: who, Log: true}}, bulk.Result{Records: 2, Kept: 2})

	rows := datafile.ReadOptions{Key: key, Subject: who}
	const newcomer = `{"id":0,"who":"cy"}` + "\n"
	_, err = bulk.Import(t.Context(), c, []string{"-"}, bulk.ImportOptions{File: rows, Stdin: strings.NewReader(newcomer + people)})
	if err == nil || !strings.HasPrefix(err.Error(), "nothing was written: line 2") || !strings.Contains(err.Error(), "--include-expired") {
		t.Errorf("got %v", err)
	}
	wantImport(`{"id":2,"who":"bob"}`, bulk.ImportOptions{File: rows}, bulk.Result{Records: 1, Erased: 1})
	wantImport(people, bulk.ImportOptions{File: rows, KeepExisting: true}, bulk.Result{Records: 2, Kept: 2})
	wantImport(newcomer+people, bulk.ImportOptions{File: rows, SkipExpired: true}, bulk.Result{Records: 3, Added: 1, Expired: 2})
	wantImport(people, bulk.ImportOptions{File: rows, IncludeExpired: true}, bulk.Result{Records: 2, Updated: 1, Erased: 1})
	n.wantValue("t/1", `{"id":1,"who":"ann"}`, "ann")
}
