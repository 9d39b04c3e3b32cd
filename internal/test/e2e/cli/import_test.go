package cli

import (
	"bytes"
	"flag"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var importRows = flag.Int("import-rows", 10_000, "rows of TestImportRoundTrip")

func TestImportRoundTrip(t *testing.T) {
	d, n := e2e.NewWorkspace(t), *importRows
	d.WriteOrders(n)
	for _, step := range [][]string{
		{e2e.ImportOrders, fmt.Sprintf(": %d added, 0 updated, 0 unchanged", n)},
		{e2e.ImportOrders, fmt.Sprintf(": 0 added, 0 updated, %d unchanged", n)},
		{"scribe export orders/ --exact -o back.csv"},
	} {
		began := time.Now()
		d.WantOutput(step[0], step[1:]...)
		t.Logf("%s: %v", step[0], time.Since(began))
	}
	d.WantOutput("cmp orders.csv back.csv")
	d.WantPuts(n)
}

// TestImportKilled delivers the last request of a killed import during the next import, and again
// after it.
func TestImportKilled(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WriteOrders(4200)
	first, late, _ := d.StartPausedImport(2)
	first.Process.Kill()
	first.Wait()
	second, _, release := d.StartPausedImport(1)
	d.Do("POST", "/v1/stream", bytes.Join(bytes.SplitAfter(late, []byte("\n"))[:4], nil), "Content-Type", "application/x-ndjson").WantStatus(200)
	release()
	const notice = `scribe: orders.csv: the numbers in "amount" are stored as text; --infer-types or --types NAME:number stores them as numbers`
	if err := second.Wait(); err != nil || fmt.Sprint(second.Stdout) != notice+"\n4200 records: 100 added, 0 updated, 4100 unchanged\n" {
		t.Fatalf("%v: %s", err, second.Stdout)
	}
	d.Do("POST", "/v1/stream", late, "Content-Type", "application/x-ndjson").WantStatus(200)
	d.WantPuts(4200)
	d.WantOutput("scribe export --csv --exact | cmp - orders.csv")
}

func TestImportConflicts(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WriteOrders(3)
	d.Put("orders/2", "old")
	cmd, _, release := d.StartPausedImport(1)
	d.Put("orders/2", "theirs")
	release()
	if err := cmd.Wait(); err == nil || !strings.Contains(fmt.Sprint(cmd.Stdout), `line 3 of orders.csv: the key "orders/2" was not written`) {
		t.Fatalf("%v: %s", err, cmd.Stdout)
	}
	d.WantOutput(e2e.ImportOrders+" --keep-existing", "2 unchanged, 1 kept")
	d.WantOutput(e2e.ImportOrders+" --dry-run --json; scribe get orders/2", `"updated":1`, "theirs")
	d.WantOutput("scribe del orders/1; "+e2e.ImportOrders, "1 added, 1 updated, 1 unchanged")
	d.WantOutput(`printf 'key,value\nz,1\na,1\nz,2\n' > twice.csv; ! scribe import twice.csv`, "line 2 of twice.csv and line 4 of twice.csv")
	d.WantOutput(`! printf 'key,value\na,1\nb\n' | scribe import -`, "nothing was written: standard input: line 3")
	d.WantPuts(6)
	d.WantOutput("scribe import twice.csv --duplicates first; scribe export z --partial-prefix", "2 added", `"value":"1"`)
	d.WantOutput("for i in 1 2; do scribe import twice.csv --duplicates last; done", "1 updated", "2 unchanged, 1 duplicate")
	d.WantOutput(`for i in 1 2; do echo '{"op":"delete","key":"z"}' | scribe import -; done`, "1 deleted", "1 unchanged")
	d.WantPuts(9)
}

func TestImportAmbiguousFiles(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WantOutput(`printf 'id,n\n=1+1,2\nc,1\nTotal,3\nid,n\nb,3\n' > a.csv; ! scribe import a.csv --key '{id}'`,
		"nothing was written: a.csv: line 4", "--totals skip", "--totals keep")
	d.WantOutput("mkdir -p site/.git; echo x | tee site/{a,.env,.git/HEAD}; ! scribe import site", "--secrets skip")
	d.WantPuts(0)
	d.WantOutput("scribe import a.csv --key '{id}' --totals skip --repeated-headers skip", "3 added", "line 4", "line 5")
	d.WantOutput("scribe export -o b.csv; scribe import b.csv --key '{id}' --dry-run", "1 added", "line 2", "--formula-escapes remove")
	d.WantOutput("scribe import b.csv --key '{id}' --formula-escapes remove", "3 unchanged")
	d.WantOutput(`printf 'id,n\nen,1\nid,none\nTotal,1\n' | scribe import - --key 'plain/{id}' --totals skip`,
		"3 added", "resemble headers: line 3", "resemble totals, footers or rules: line 4")
	d.WantOutput("scribe import site --secrets skip", "1 added", `skipped ".git"`, `credentials: ".env"`)
}

func TestExportAnyKey(t *testing.T) {
	d := e2e.NewWorkspace(t)
	for _, key := range []string{"a", "a/b", "a/b/c", "../x", "/x", "b//c", "b/./c", "b/", ".", "nul\x00", "\xff", "c/d e", strings.Repeat("n", 300)} {
		d.Do("PUT", "/v1/kv/"+url.PathEscape("f/"+key), []byte("="+key), "Content-Type", "text/x-test").WantStatus(201)
	}
	d.WantOutput("! scribe export f/ --dir out", "11 of 13 keys were skipped", `skipped the key "f/../x"`, "conflicts with the file of another key", "too long")
	d.WantOutput("echo [ $(find . -type f | sort) ]", "[ ./out/a ./out/c/d e ]")
	d.WantOutput("! scribe export f/ --dir out", "not empty")
	d.WantOutput("ln -s a out/link; scribe import out --prefix f/", "2 records: 0 added, 0 updated, 2 unchanged", `skipped "link"`)
	d.WantOutput("scribe range --json | scribe import -", "13 unchanged")
	for _, file := range []string{"all.ndjson", "all.json", "all.CSV", "all.tsv"} {
		d.WantOutput("scribe export --exact -o "+file+"; scribe import "+file, "13 unchanged")
	}
	d.WantOutput("! scribe export --rows -o all.json", "not a JSON object")
	other := e2e.Workspace{Process: e2e.Start(t, e2e.Options{}), WorkDir: d.WorkDir}
	other.WantOutput("scribe import all.json; scribe export | cmp - all.ndjson; ! ls *.partial")
}

func TestImportWithAccessKeys(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WriteOrders(3)
	keys := e2e.Protect(t, d.Process)
	keys.Add("shop", "--role", "writer", "--prefix", "orders/")
	keys.Add("check", "--role", "auditor")
	shop := " --access-key-file " + keys.File("shop")
	d.WantOutput(e2e.ImportOrders+shop, "3 added")
	d.WantOutput(e2e.ImportOrders+shop, "3 unchanged")
	d.WantOutput("! "+e2e.ImportOrders+shop+" --prefix other/", "forbidden")
	d.WantOutput("! scribe export --access-key-file "+keys.File("check"), "a role that can read values")
	if out := keys.MustRun("export"); strings.Count(out, `{"key":`) != 3 {
		t.Errorf("the export of an admin: %s", out)
	}
}
