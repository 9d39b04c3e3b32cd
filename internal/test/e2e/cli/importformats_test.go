package cli

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFileNameSelectsFormat checks that an export is what its name says or is rejected, and that the
// import reads it back from a file and from standard input.
func TestFileNameSelectsFormat(t *testing.T) {
	t.Parallel()
	d := e2e.Workspace{Process: e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}}), WorkDir: t.TempDir()}
	d.WantOutput(`printf 'id,item\n007,book\n8,=1+1\n' > in.csv; gzip -c in.csv > in.csv.gz
		scribe import in.csv.gz --key 'orders/{id}' --subject 'person-{id}'`, "2 added")
	d.WantOutput(`scribe export orders/ --exact -o out.CSV.GZ; gzip -dc out.CSV.GZ | cmp - in.csv`)
	d.WantOutput(`scribe export orders/ -o rows.xlsx; test "$(head -c2 rows.xlsx)" = PK
		scribe import rows.xlsx --key 'orders/{id}' --subject 'person-{id}'`, "2 unchanged")
	for _, name := range []string{"a.xlsx", "a.tsv.gz", "a.json.zst", "a.gz"} {
		d.WantOutput("scribe export orders/ --entries -o "+name+"; scribe import - < "+name, "2 unchanged")
	}
	for flags, want := range map[string]string{
		"-o bad.xls":        "cannot write .xls files",
		"-o bad.csv.bz2":    "cannot write .bz2 files",
		"-o bad.tar.gz":     "cannot write .tar files",
		"-o bad.zip --csv":  "cannot write .zip files",
		"-o bad.xlsx.gz":    "already compressed",
		"-o bad.xlsx --csv": "the format is csv, but the output's name ends in .xlsx",
		"-o bad.xlsx --bom": "do not apply to a workbook",
	} {
		d.WantOutput("scribe export "+flags+" 2>&1 || echo status $?", want, "status 2")
	}
	d.WantOutput(`scribe export -o a.txt --csv; scribe export -o a.json --format ndjson`)
	d.WantOutput(`for name in a.xls a.json a.tsv; do scribe export --csv -o $name; cmp a.txt $name; done`)
	d.WantOutput(`printf 'a\001' | scribe put bell -; scribe export -o bad.xlsx 2>&1 || echo files: bad*`, "U+0001", "files: bad*")
	d.WantOutput(`mkdir files; cp in.csv.gz rows.xlsx files; scribe import files --prefix files/
		scribe export files/ --dir copy; diff -r files copy`)
}

func TestImportTypesFillIndex(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WantOutput(`printf 'id;net, EUR;n\n07;1,5;70,25\n' > a.csv; scribe import a.csv --key 'pay/{id}'`, "--infer-types")
	for _, command := range []string{"add n --prefix pay/ --field n:number", "status", "query n --from 10 --allow-incomplete"} {
		d.WantOutput("scribe index "+command, "index n matches no document")
	}
	d.WantOutput("scribe import a.csv --key 'pay/{id}' --types 'net, EUR:number,n:number'; scribe get pay/07",
		"0 added, 1 updated", `{"id":"07","net, EUR":1.5,"n":70.25}`)
	d.WantOutput("scribe index query n --from 10", "pay/07")
}

// TestImportKeepsListsAsAdvised pastes the flags from the errors into a shell.
func TestImportKeepsListsAsAdvised(t *testing.T) {
	const command = "scribe import a.csv --key '{id}' --infer-types"
	// Each attempt names one of the two columns.
	const followAdvice = `flags=; for column in 1 2; do eval "` + command + ` $flags" 2> error && exit 1
		flags+=" $(sed -n 's/.*, and \(--types .*\) keeps .*/\1/p' error)"; done; eval "` + command + ` $flags"; scribe get 1`
	d := e2e.NewWorkspace(t)
	d.WantOutput(`printf '%s\n' "id,n,sizes,\"Ann's \$5, net\"" '1,7,"2,2","1,5"' > a.csv`)
	d.WantOutput(followAdvice, `{"id":"1","n":7,"sizes":"2,2","Ann's $5, net":"1,5"}`)

	// A spreadsheet's header can have a line break or a no-break space.
	d.WantOutput(`printf 'id,"Ann'\''s\n(cm)",a\302\240b\n1,"2,2","1,5"\n' > a.csv`)
	d.WantOutput(followAdvice, `(cm)":"2,2"`, `b":"1,5"`)
}

func TestImportRotatedLog(t *testing.T) {
	const command = "scribe import a.log --lines --unfinished-line skip"
	d := e2e.NewWorkspace(t)
	d.WantOutput(`printf '\0\0\0\0one\ntw' > a.log; `+command, "1 record: 1 added", "line 2 has no line break yet")
	// Earlier versions stored the NULs of a pipe, under the same key.
	d.WantOutput(`printf '\0\0\0\0one' | scribe put "$(scribe export | cut -d'"' -f4)"; echo o >> a.log; `+command,
		"2 records: 1 added, 0 updated, 0 unchanged, 1 kept")
}

func TestImportTwoDigitYears(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WantOutput(`printf 'id,day\n1,99-04-30\n' | scribe import - --key '{id}' --types day:date --century 1950; scribe get 1`, "1999-04-30")
	for _, flags := range []string{"--infer-types --century 20", "--century 2000", "--unfinished-line skip"} {
		d.CLI(2, strings.Fields("import - --key {id} "+flags)...)
	}
}

func TestImportLog(t *testing.T) {
	d := e2e.NewWorkspace(t)
	// The producer sends its second line only after the ledger has the first.
	d.WantOutput(`{ echo a; for i in {1..300}; do scribe get l/1 >&2 && echo b && break; sleep 0.1; done; } |
		scribe import - --lines --key 'l/{#}'`, "2 records: 2 added")
	d.WantOutput(`! echo rotated | scribe import - --lines --key 'l/{#}'`, `would replace another value of the key "l/1"`)
	d.WantOutput(`seq 3 | scribe import - --lines; seq 5 > a.log; scribe import a.log --lines`, "2 added, 0 updated, 3 unchanged")
	d.WantOutput(`! printf '{"id":1}\ntext\n' | scribe import - --lines --key '{id}'`, "1 of 1 writes are confirmed", "line 2", "--skip-lines 2")
	d.WantOutput(`printf '{"id":1}\ntext\n{"id":2}\n' | scribe import - --lines --key '{id}' --skip-lines 2`, "1 added, 0 updated, 1 unchanged")
	d.WantOutput(`scribe import a.log --lines --skip-lines 1`, "0 added, 0 updated, 4 unchanged")
	d.WantOutput(`echo 1 | scribe import - --lines 2>&1 >/dev/null`, "not stored again", "another --prefix")
	for _, want := range []string{"1 added, 0 updated", "0 added, 0 updated"} { // the input takes several reads
		d.WantOutput(`seq -f '{"id":3,"v":%g}' 9000 | scribe import - --lines --key '{id}' --duplicates last`, want, "until the input ends")
	}
	d.WantPuts(10)
}
