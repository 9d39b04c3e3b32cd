//go:build sql

package sql

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// An exportSite is a node and a working directory with its verifier key in ledger.pub.
type exportSite struct {
	e2e.Workspace
	t *testing.T
}

func newExportSite(t *testing.T, env ...string) exportSite {
	t.Parallel()
	s := exportSite{e2e.Workspace{Process: e2e.Start(t, e2e.Options{Env: env}), WorkDir: t.TempDir()}, t}
	s.WantOutput("echo '" + s.VerifierKey() + "' > ledger.pub")
	return s
}

// wantRows runs a query in DuckDB. In want, spaces separate columns and semicolons end rows.
func (s exportSite) wantRows(query, want string) {
	s.t.Helper()
	cmd := exec.Command(python(s.t), "-c", "import duckdb, sys\nfor row in duckdb.sql(sys.argv[1]).fetchall(): print(*row, end=';')", query)
	cmd.Dir = s.WorkDir
	if got, err := cmd.CombinedOutput(); err != nil || string(got) != want {
		s.t.Fatalf("%s: %v\n got %s\nwant %s", query, err, got, want)
	}
}

func (s exportSite) wantFailure(command, text string) {
	s.t.Helper()
	s.WantOutput("! "+command, text)
}

// startProxy returns the URL of a proxy that calls intercept before it forwards a request to path.
func (s exportSite) startProxy(path string, intercept func(*http.Request)) string {
	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: s.Addr})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			intercept(r)
		}
		proxy.ServeHTTP(w, r)
	}))
	s.t.Cleanup(server.Close)
	return server.URL
}

// startPausedExport returns an export that is waiting for its second page, in the middle of a file.
func (s exportSite) startPausedExport(command string) (cmd *exec.Cmd, resume func()) {
	var pages atomic.Int32
	resumed := make(chan struct{})
	endpoint := s.startProxy("/v1/entries", func(r *http.Request) {
		if pages.Add(1) >= 2 {
			select {
			case <-resumed:
			case <-r.Context().Done():
			}
		}
	})
	before := s.countFiles()
	cmd = exec.CommandContext(s.t.Context(), filepath.Join(e2e.BinDir(), "scribe"), append(strings.Fields(command)[1:], "--endpoint", endpoint)...)
	cmd.Dir, cmd.Env, cmd.Stderr = s.WorkDir, e2e.CleanEnv(), new(bytes.Buffer)
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	e2e.Eventually(s.t, func() string {
		if pages.Load() < 2 || s.countFiles() == before {
			return "a new file and the request for the second page"
		}
		return ""
	})
	return cmd, func() { close(resumed) }
}

func (s exportSite) countFiles() int {
	names, _ := filepath.Glob(filepath.Join(s.WorkDir, "orders", "*.parquet"))
	return len(names)
}

func TestExportSurvivesKills(t *testing.T) {
	const export, batchSize = "scribe export orders/ --parquet orders --verifier-key ledger.pub --file-size 30KiB", 70
	s := newExportSite(t, e2e.SmallFiles()...)
	c := e2e.VerifyingClient(t, s.URL(""), s.VerifierKey(), client.Options{})
	written := 0
	write := func(batches int) {
		for range batches {
			ops := make([]client.BatchOp, batchSize)
			for i := range ops {
				ops[i] = client.BatchOp{Op: client.OpDelete, Key: fmt.Sprint("orders/", written%3001)}
				if written++; written <= 3001 || written%9 > 0 {
					ops[i].Op, ops[i].Value = client.OpPut, fmt.Appendf(nil, `{"day":"2026-%02d-15","amount":%d.%02d}`, 1+written%12, written, written%97)
				}
			}
			if _, err := c.Batch(t.Context(), ops, ""); err != nil {
				t.Fatal(err)
			}
		}
	}
	const batchSizes = "SELECT DISTINCT count(*) FROM read_parquet('orders/*.parquet', filename = true) GROUP BY batch, filename"
	for range 2 {
		write(30)
		cmd, _ := s.startPausedExport(export)
		if cmd.Process.Kill() != nil || cmd.Wait() == nil {
			t.Fatal("the export was not killed")
		}
		s.wantRows(batchSizes, "70;")
	}

	overtaken, resume := s.startPausedExport(export)
	write(5)
	// The first run may still be writing the files of its first page, so the second can lose a race too.
	s.WantOutput("for try in 1 2 3 4 5; do "+export+" && break; done", "(verified)")
	if resume(); overtaken.Wait() == nil || !strings.Contains(fmt.Sprint(overtaken.Stderr), "another export has written") {
		t.Fatalf("the overtaken export printed %q", overtaken.Stderr)
	}
	write(1)
	s.WantOutput("touch orders/.part-0000000001.parquet.KILLED.partial; "+export+"; ! ls orders/.part*", "70 records in 1 file")
	s.WantOutput(export, "0 records in 0 files")
	s.wantRows(batchSizes, "70;")
	s.wantRows("SELECT count(*), count(DISTINCT seq) FROM 'orders/*.parquet'", fmt.Sprintf("%d %[1]d;", written))
	s.wantRows("SELECT count(*) FROM parquet_kv_metadata('orders/*.parquet') WHERE key = 'scribe.checkpoint' AND decode(value) LIKE 'scribe/%— %'",
		fmt.Sprint(s.countFiles(), ";"))

	var totals [12]int
	for e, err := range c.Range(t.Context(), client.RangeOptions{Prefix: "orders/"}) {
		var month, units, cents int
		if err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Sscanf(string(e.Value), `{"day":"2026-%d-15","amount":%d.%d}`, &month, &units, &cents); err != nil {
			t.Fatal(err)
		}
		totals[month-1] += 100*units + cents
	}
	want := ""
	for i, cents := range totals {
		want += fmt.Sprintf("2026-%02d %d.%02d;", i+1, cents/100, cents%100)
	}
	guide, err := os.ReadFile(inRepository(t, "docs/guides/sql.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, query, _ := strings.Cut(string(guide), "```sql")
	query, _, _ = strings.Cut(query, "```")
	s.wantRows(query, want)
}

func TestExportColumns(t *testing.T) {
	s := newExportSite(t)
	s.WantOutput(`printf '\xfe' | scribe put $'\xff'; scribe put empty ''; scribe del empty; scribe export --parquet out`, "not verified")
	s.wantRows("SELECT op, key, hex(key_bytes), length(value), hex(value_bytes), batch = seq, abs(epoch(time) - epoch(now())) < 3600 FROM 'out/*.parquet'",
		"put None FF None FE True True;put empty None 0 None True True;delete empty None None None True True;")
	s.WantOutput("scribe export --history", `"key_b64":"/w==","value_b64":"/g=="`, `"key":"empty","value":""`, `"op":"delete"`)
	s.WantOutput("scribe export empty --partial-prefix --history --csv", "seq,time,op,batch,key,value")
	for _, flags := range []string{"--history --where a:1", "--history --by-key", "--parquet x --csv", "--parquet gs://x", "--subject-values", "-o x.parquet"} {
		s.CLI(2, strings.Fields("export "+flags)...)
	}
}

func TestExportOfSubjectsAndTenants(t *testing.T) {
	s := newExportSite(t, e2e.NewMasterKeyFile(t).Env())
	keys := e2e.Protect(t, s.Process)
	keys.Add("acme", "--tenant", "acme", "--manage-subjects")
	admin, tenant := "scribe --access-key-file "+keys.File("alice"), "scribe --access-key-file "+keys.File("acme")
	exports := tenant + " export --parquet tenant --verifier-key ledger.pub; " + admin + " export acme/ --parquet admin --verifier-key ledger.pub"
	s.WantOutput(tenant+" put acme/a secret --subject ann; "+admin+" put other x; "+exports, "left out (1)")
	s.WantOutput(tenant + " erase ann --yes; " + tenant + " put acme/b private --subject bob; " + tenant + " subject hold ann; " + exports)
	for _, dir := range []string{"tenant", "admin"} {
		s.wantRows("SELECT op, writer, key, value, value_bytes, omitted, count(*) OVER (PARTITION BY subject_id) FROM '"+dir+"/*.parquet' ORDER BY seq",
			"put acme acme/a None None subject 2;erasure None None None None None 2;put acme acme/b None None subject 1;")
	}
	s.WantOutput(tenant+" export --verifier-key ledger.pub", `"value":"private"`)
	s.WantOutput(admin + " export --parquet all --subject-values --verifier-key ledger.pub")
	s.wantRows("SELECT op, value, omitted FROM 'all/*.parquet'", "put None erased;put x None;erasure None None;put private None;")
	s.wantFailure(admin+" export --parquet tenant --verifier-key ledger.pub", `prefixes are ["acme/"]`)

	s.WantOutput(tenant+" erase bob --yes; "+exports, "1 record in 1 file added to tenant", "1 record in 1 file added to admin")
	s.WantOutput(admin+" put other y; "+exports, "0 records in 0 files added to tenant")
}

func TestExportDetectsOmissions(t *testing.T) {
	s := newExportSite(t)
	keys := e2e.Protect(t, s.Process)
	keys.Add("acme", "--tenant", "acme")
	s.WriteOrders(2500) // so that the proof of acme/b is read ahead
	s.WantOutput("scribe import orders.csv --key 'acme/a{id}' --access-key-file " + keys.File("acme"))
	keys.MustRun("put", "acme/b", "2")
	for _, kept := range []string{"acme/a", "acme/b"} {
		endpoint := s.startProxy("/v1/entries", func(r *http.Request) {
			q := r.URL.Query()
			if q.Get("prefix") != "acme/" {
				return // The export first proves the reserved prefix.
			}
			q.Set("prefix", kept)
			r.URL.RawQuery = q.Encode()
		})
		for _, name := range []string{"alice", "acme"} {
			s.wantFailure("scribe export acme/ --parquet orders --verifier-key ledger.pub --endpoint "+endpoint+" --access-key-file "+keys.File(name), "omits entry")
		}
	}
	for _, flag := range []string{"--history", ""} {
		s.WantOutput("scribe export --verifier-key ledger.pub --access-key-file "+keys.File("acme")+" "+flag+" | sort -u | wc -l", "2501")
	}
	if s.countFiles() > 0 {
		t.Error("an incomplete file was written")
	}
	_, otherKey := e2e.Keygen(t, "example.com/other")
	s.CLI(5, "export", "--verifier-key", otherKey, "--access-key-file", keys.File("alice"))
}

func TestExportRejectsOtherHistoriesAndOptions(t *testing.T) {
	const export = "scribe export --parquet out "
	s := newExportSite(t)
	s.WantOutput("scribe put a 1; scribe backup backup; " + export + "; scribe put b 2; " + export + "; scribe restore backup restored")
	s.wantFailure(export+"a", `with the prefix ""`)
	s.wantFailure(export+"--verifier-key ledger.pub", "without --verifier-key")
	s.wantFailure(export+"--subject-values", "without --subject-values")
	for _, dir := range []string{"", filepath.Join(s.WorkDir, "restored")} {
		other := e2e.Start(t, e2e.Options{Dir: dir})
		other.VerifierKey()
		for range 2 { // shorter than the export, and then longer
			s.wantFailure(export+"--endpoint "+other.URL(""), "use a new destination")
			other.CLI(0, "bench", "--requests", "10", "--yes")
		}
	}
	s.WantOutput("rm out/part-0000000000.parquet; ! "+export, "where part-0000000000.parquet is expected")
}

func TestExportReportsFilesOfEarlierVersions(t *testing.T) {
	const export, notice = "scribe export --parquet out", "export again to a new destination"
	s := newExportSite(t)
	s.WantOutput("scribe put a 1; " + export + "; ! " + export + " 2>&1 | grep '" + notice + "'")
	// Earlier versions do not write the field.
	s.WantOutput(`LC_ALL=C sed -i 's/"plain":true/"other":true/g' out/*.parquet; scribe put b 2; `+export, notice, "1 record")
	s.WantOutput(export, notice, "0 records")
	s.WantOutput(`rm -r out; `+export+`; LC_ALL=C sed -i 's/"exact_nulls":/"other_field":/g' out/*.parquet; scribe put c 3; `+export,
		notice, "in place of nulls", "1 record")
	s.WantOutput(export, notice, "0 records")
}

func TestExportRejectsStagingCopy(t *testing.T) {
	s := newExportSite(t)
	s.WantOutput("scribe put a 1; scribe export --parquet out; scribe backup backup; scribe restore backup restored")
	staging := e2e.Start(t, e2e.Options{Dir: filepath.Join(s.WorkDir, "restored")})
	staging.Put("b", "2")
	origin, _, _ := strings.Cut(staging.VerifierKey(), "+")
	export := "scribe export --parquet out --endpoint " + staging.URL("")
	s.wantFailure(export, "--new-origin "+origin)
	s.WantOutput(export+" --new-origin "+origin, "1 record")
	s.WantOutput(export, "0 records")
}

func TestExportOfColdSegmentsToBucket(t *testing.T) {
	s3 := s3test.Start(t)
	s := newExportSite(t, e2e.S3Env(s3)...)
	s.WriteOrders(3000)
	s.WantOutput(e2e.ImportOrders)
	s.Evict()
	scribe := strings.Join(s3.Environ(), " ") + " scribe"
	export := scribe + " export --verifier-key ledger.pub --parquet s3://" + s3.LockedBucket + "/lake"
	s.WantOutput(export+" --json", `"records":3000,"files":1`)
	s.WantOutput("scribe put new 1; "+export, "1 record in 1 file")
	s.WantOutput("scribe export -o plain.ndjson; scribe export --verifier-key ledger.pub | cmp - plain.ndjson")
	s.WantOutput("scribe backup backup; scribe export --bucket backup --verifier-key ledger.pub --parquet out --json", `"records":3001`)
}
