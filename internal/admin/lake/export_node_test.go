package lake_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/admin/lake"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A historyExport exports one prefix as NDJSON from the start, and to a folder that it extends.
type historyExport struct {
	name   string
	client *client.Client
	o      history.Options
	dir    string
}

// rows runs both exports, and returns the rows of each.
func (x historyExport) rows(t *testing.T) (text, files []history.Row) {
	t.Helper()
	var out bytes.Buffer
	_, err := bulk.Export(t.Context(), x.client, &out, bulk.ExportOptions{History: &x.o})
	testkit.NoError(t, err)
	for line := range bytes.Lines(out.Bytes()) {
		var row history.Row
		testkit.NoError(t, json.Unmarshal(line, &row))
		text = append(text, row)
	}
	store, err := lake.OpenFolder(x.dir, userfile.Public)
	testkit.NoError(t, err)
	_, err = lake.Export(t.Context(), x.client, store, lake.Options{Options: x.o, FileBytes: 1})
	testkit.NoError(t, err)
	for _, name := range x.files(t) {
		part, err := parquet.ReadFile[history.Row](name)
		testkit.NoError(t, err)
		files = append(files, part...)
	}
	return text, files
}

func (x historyExport) files(t *testing.T) []string {
	names, err := filepath.Glob(filepath.Join(x.dir, "*.parquet"))
	testkit.NoError(t, err)
	return names
}

// wantErasures checks the subject ids of the erasure rows of both exports.
func (x historyExport) wantErasures(t *testing.T, want ...string) {
	t.Helper()
	text, files := x.rows(t)
	for format, rows := range map[string][]history.Row{"NDJSON": text, "Parquet": files} {
		var got []string
		for _, row := range rows {
			if row.Op == "erasure" {
				got = append(got, row.SubjectID)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s, %s: the erasures are %q, want %q", x.name, format, got, want)
		}
	}
}

func TestExportListsOnlyErasuresOfItsSubjects(t *testing.T) {
	n := startNode(t)
	verifiers, admin := n.verifiers(), n.as("root", "admin", "")
	acme := admin.as("acme", "writer", `,"tenant":"acme","manage_subjects":true`)
	globex := admin.as("globex", "writer", `,"tenant":"globex","manage_subjects":true`)
	readers := map[string]*caller{
		"backend":      admin.as("backend", "reader", ""),
		"tenant":       acme,
		"two prefixes": admin.as("both", "reader", `,"prefixes":["acme/","globex/"]`),
	}
	var exports []historyExport
	for name, reader := range readers {
		for _, keys := range [][]string{nil, verifiers} {
			for _, withValues := range []bool{false, true} {
				exports = append(exports, historyExport{
					name:   fmt.Sprintf("%s, verified %t, values %t", name, keys != nil, withValues),
					client: reader.connect(keys),
					o:      history.Options{Prefix: "acme/events/", SubjectValues: withValues},
					dir:    t.TempDir(),
				})
			}
		}
	}
	wantErasures := func(want ...string) {
		t.Helper()
		for _, x := range exports {
			x.wantErasures(t, want...)
		}
	}

	ann := acme.put("acme/events/1", "v", "ann")
	bob := acme.put("acme/events/2", "v", "bob")
	acme.want(201, "PUT /v1/kv/acme/events/plain v")
	globex.put("globex/events/1", "v", "ann")
	globex.admin(200, "erase", "ann")
	wantErasures()

	// Ann's only value is in the files of the previous run. Cy's first value here follows his erasure.
	acme.put("acme/notes/1", "v", "cy")
	acme.admin(200, "erase", "cy")
	acme.admin(200, "erase", "ann")
	cy := acme.put("acme/events/3", "v", "cy")
	// Ann's second erasure reaches only a value outside the prefix, but she has an earlier one under it.
	acme.put("acme/notes/2", "v", "ann")
	acme.admin(200, "erase", "ann")
	wantErasures(ann, ann)

	// A run with nothing but another customer's erasure adds no file, and the next one reads it again.
	globex.put("globex/events/2", "v", "di")
	globex.admin(200, "erase", "di")
	wantErasures(ann, ann)

	// An overwritten value still counts.
	acme.put("acme/events/2", "v", "eve")
	acme.admin(200, "erase", "bob")
	acme.admin(200, "erase", "cy")
	wantErasures(ann, ann, bob, cy)
}

func TestExportKeepsPendingErasuresOfOthersOutOfItsFiles(t *testing.T) {
	n := startNode(t)
	x := historyExport{client: n.connect(nil), o: history.Options{Prefix: "a/"}, dir: t.TempDir()}
	ann := n.put("a/1", "v", "ann")
	bob := n.put("b/1", "v", "bob")
	n.setTakeover(time.Now())
	n.admin(202, "erase", "ann")
	n.admin(202, "erase", "bob")
	x.wantErasures(t, ann)
	for _, name := range x.files(t) {
		content, err := os.ReadFile(name)
		testkit.NoError(t, err)
		if strings.Contains(string(content), bob) {
			t.Errorf("%s names a subject that has no value in the export", name)
		}
	}

	// A hold repeats the status of a pending erasure, which does not reach a later value.
	n.admin(200, "hold", "ann")
	n.put("b/2", "v", "cy")
	n.admin(202, "erase", "cy")
	n.put("a/2", "v", "cy")
	n.admin(200, "hold", "cy")
	x.wantErasures(t, ann)

	// The same holds if the erasure, the value and the hold are in different runs.
	n.put("a/3", "v", "bob")
	x.wantErasures(t, ann)
	n.admin(200, "hold", "bob")
	n.admin(200, "release", "cy")
	x.wantErasures(t, ann)
}

func TestExportListsExpiriesApartFromErasures(t *testing.T) {
	n := startNode(t)
	verifiers := n.verifiers()
	admin := n.as("root", "admin", "")
	ann, bob := admin.put("t/1", "old", "ann"), admin.put("u/1", "old", "bob")
	var exports []historyExport
	for name, reader := range map[string]*caller{"admin": admin, "prefixes": admin.as("app", "reader", `,"prefixes":["t/"]`)} {
		x := historyExport{name: name, client: reader.connect(verifiers),
			o: history.Options{Prefix: "t/", SubjectValues: true}, dir: t.TempDir()}
		x.wantErasures(t)
		exports = append(exports, x)
	}
	expired := erasure.Status{}.ExpiredThrough(0)
	admin.replayStatus(erasure.PeriodMarker.String(), expired)
	admin.replayStatus(erasure.HoldMarker("other").String(), erasure.Status{Hold: true})
	admin.replayStatus(ann, expired)
	admin.replayStatus(bob, expired)
	admin.put("t/2", "new", "ann")

	describe := func(rows []history.Row) string {
		var words []string
		for _, row := range rows {
			words = append(words, row.Op+":"+row.Omitted)
		}
		return strings.Join(words, " ")
	}
	for _, x := range exports {
		fresh, extended := x.rows(t)
		if describe(fresh) != "put:expired expiry: put:" || describe(extended) != "put: expiry: put:" || extended[1].SubjectID != ann {
			t.Errorf("%s: a new export has %q, and the extended one %q", x.name, describe(fresh), describe(extended))
		}
	}
	admin.admin(200, "erase", "ann")
	for _, x := range exports {
		x.wantErasures(t, ann)
	}
}
