package docs

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestMigrationPage runs the guide's commands in a protected ledger, with an access key that has
// prefixes. The sources each have one revision; package migration tests their details.
func TestMigrationPage(t *testing.T) {
	const (
		header = `"header":{"cluster_id":"1","revision":"2"}`
		kv     = `{"key":"YQ==","value":"Yg==","create_revision":"2","mod_revision":"2","version":"1"}`
		block  = `{"blockAddress":{"strandId":"S","sequenceNo":1},"blockHash":"aA==","transactionInfo":{"documents":` +
			`{"D":{"tableName":"T"}}},"revisions":[{"data":{"n":1.0},"metadata":{"id":"D","txTime":"2024-01-02T03:04:05Z"}}]}`
	)
	etcd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.URL.Path == "/v3/watch" {
			fmt.Fprintf(w, `{"result":{%s,"events":[{"kv":%s}]}}`, header, kv)
		} else {
			fmt.Fprintf(w, `{%s,"kvs":[%s]}`, header, kv)
		}
	}))
	defer etcd.Close()
	d := e2e.NewWorkspace(t)
	d.WantOutput("mkdir journal-export; echo '" + block + "' > journal-export/S.1-1.json; " +
		"scribe key add root --role admin --to root.key; scribe key add mover --access-key-file root.key --role writer " +
		"--prefix etcd/ --prefix qldb/ --prefix migrations/etcd/ --prefix migrations/qldb/ --to mover.key")
	const asMover = "export SCRIBE_KEY_FROM=mover.key; "
	for _, b := range e2e.ShellBlocks(t)["docs/guides/migrate.md"] {
		for _, line := range b.Lines {
			if b.Test == "migration" {
				line = asMover + strings.Replace(line, "http://127.0.0.1:2379", etcd.URL, 1)
				d.WantOutput(line, "(1 put, 0 deletes): 1 written", "every revision, and 1 live key")
				d.WantOutput(line+" --json", `"written":0`, `"verified":true`)
			}
		}
	}
	d.WantOutput(asMover+"scribe get etcd/a; scribe get qldb/T/D; scribe get migrations/qldb/@000000000001",
		`b{"n":1.0}`, `"time":"2024-01-02T03:04:05Z"`)
	d.WantOutput(asMover+"scribe import --from qldb-export journal-export --prefix other/ 2>&1 || echo status $?",
		`under "other/" and "migrations/other/@"`, "status 1")
}
