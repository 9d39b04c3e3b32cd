package migrate_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/migrate"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const exactDocument = `{"price":1.10, "big":123456789012345678901234567890,"e":1e0,"s":"<\u00e9>"}`

// journalBlock returns the line of block n. Each of documents is an id, followed by a revision's
// data field if it has one.
func journalBlock(n int, statement string, documents ...string) string {
	var tables []string
	revisions := []string{`{"hash":"c3lzdGVt"}`}
	for _, d := range documents {
		id, data, _ := strings.Cut(d, " ")
		tables = append(tables, fmt.Sprintf(`%q:{"tableName":"Cars","tableId":"T1","statements":[0]}`, id))
		revisions = append(revisions, fmt.Sprintf(`{"hash":"cmV2",%s"metadata":{"id":%q,"version":0,`+
			`"txTime":"2024-01-02T03:04:%02d.100Z","txId":"tx%[3]d"}}`, data, id, n))
	}
	return fmt.Sprintf(`{"blockAddress":{"strandId":"S","sequenceNo":%d},"transactionId":"tx%[1]d",`+
		`"blockTimestamp":"2024-01-02T03:04:%02[1]d.200Z","blockHash":"h%[1]d","previousBlockHash":"h%d",`+
		`"transactionInfo":{"statements":[{"statement":%q}],"documents":{%s}},"revisions":[%s]}`+"\n",
		n, n-1, statement, strings.Join(tables, ","), strings.Join(revisions, ","))
}

// exportFiles returns an export whose file names are not in the order of their blocks.
func exportFiles() map[string]string {
	return map[string]string{
		"E.started.manifest":     `{"ledgerName":"cars","exportId":"E","outputFormat":"JSON"}`,
		"E.S.completed.manifest": `{"keys":["2024/01/02/03/S.8-9.json","2024/01/02/03/S.10-12.json"]}`,
		"2024/01/02/03/S.8-9.json": "\ufeff" + journalBlock(8, "SELECT 1") +
			journalBlock(9, "INSERT", `A "dataHash":"ZA==",`, `B "data":`+exactDocument+",", "Older"),
		"2024/01/02/03/S.10-12.json": journalBlock(10, "UPDATE", `A "data":{},`) + journalBlock(11, "DELETE", "B") +
			journalBlock(12, "DROP TABLE Cars"),
	}
}

// writeExport returns the source of an export, which may start at any block.
func writeExport(t *testing.T, files map[string]string) migrate.Source {
	return migrate.NewQLDBExport([]string{writeExportFiles(t, files)}, true)
}

func writeExportFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		testkit.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

func TestQLDBExportMustStartAtTheBeginning(t *testing.T) {
	f := newFixture(t)
	f.wantRefused(migrate.NewQLDBExport([]string{writeExportFiles(t, exportFiles())}, false), "--allow-incomplete")

	whole := writeExportFiles(t, map[string]string{"1.json": journalBlock(1, "INSERT", `A "data":{},`)})
	f.wantWritten(migrate.NewQLDBExport([]string{whole}, false), 1)
}

func TestQLDBHistory(t *testing.T) {
	f, files := newFixture(t), exportFiles()
	if r := f.wantWritten(writeExport(t, files), 3); r.Counts != (migrate.Counts{Revisions: 3, Puts: 3, Deletes: 1}) || r.LiveKeys != 1 {
		t.Fatalf("got %+v", r)
	}
	var later bytes.Buffer
	z := gzip.NewWriter(&later)
	fmt.Fprint(z, journalBlock(13, "DELETE", "A"))
	testkit.NoError(t, z.Close())
	f.wantRefused(writeExport(t, map[string]string{"later.jsonl.gz": later.String()}), `"QLDB strand S from block 8"`)
	files["later.jsonl.gz"] = later.String()
	f.wantWritten(writeExport(t, files), 1)

	for block, want := range map[int64]map[string]string{
		9:  {"Cars/A": `{"dataHash":"ZA=="}`, "Cars/B": exactDocument},
		10: {"Cars/A": "{}", "Cars/B": exactDocument},
		12: {"Cars/A": "{}"},
		13: {},
	} {
		if got := f.stateAt(block); !maps.Equal(got, want) {
			t.Errorf("block %d: got %q, want %q", block, got, want)
		}
	}
	r, err := f.c.Get(t.Context(), "migrations/p/@000000000011", client.GetOptions{})
	testkit.NoError(t, err)
	for _, want := range []string{`"revision":11,"time":"2024-01-02T03:04:11.100Z","transaction_id":"tx11"`,
		`{"op":"delete","key":"p/Cars/B","version":0,"table_id":"T1"`,
		"starts at block 8", "left out (1)", "dataHash as a value (1)", "remain live: Cars"} {
		if !strings.Contains(string(r.Data)+f.notes, want) {
			t.Errorf("%q is not in %s\n%s", want, r.Data, f.notes)
		}
	}
}

func TestQLDBRefusals(t *testing.T) {
	const second = "2024/01/02/03/S.10-12.json"
	f, next := newFixture(t), journalBlock(13, "INSERT", `C "data":{},`)
	for want, file := range map[string][2]string{
		"blocks 13 to 14 are missing":        {"x.json", journalBlock(15, "")},
		"block 12 is repeated":               {"x.json", next + journalBlock(12, "")},
		"different ledgers":                  {"x.json", strings.Replace(next, `"S"`, `"Z"`, 1)},
		"previousBlockHash of block 13":      {"x.json", strings.Replace(next, "h12", "h0", 1)},
		"does not name the table":            {"x.json", strings.Replace(next, `"C":`, `"D":`, 1)},
		"two revisions of the document":      {"x.json", journalBlock(13, "", `C "data":{},`, "C")},
		"x.json, line 2: expected a":         {"x.json", next + next[:50]},
		"with blockAddress and blockHash":    {second, `{"id":1}`},
		"this is Ion text":                   {"S.13-13.ion", `{blockAddress:{strandId:"S",sequenceNo:13}}`},
		"this is binary Ion":                 {"S.13-13.ion", "\xe0\x01\x00\xea\xee"},
		"does not end with block 12":         {second, journalBlock(10, "")},
		"S.10-12.json, which is missing":     {second},
		"manifest has no completed.manifest": {"E.S.completed.manifest"},
	} {
		files := exportFiles()
		if files[file[0]] = file[1]; file[1] == "" {
			delete(files, file[0])
		}
		f.wantRefused(writeExport(t, files), want)
	}
	f.wantRefused(writeExport(t, nil), "found no journal blocks")
}

func TestQLDBMinimalExports(t *testing.T) {
	f, blocks := newFixture(t), journalBlock(1, "INSERT", `A "data":{},`)+journalBlock(2, "DELETE", "A")
	for name, text := range map[string]string{
		"journal.2024-06.jsonl": blocks, // not a range of blocks
		"JOURNAL.JSON":          strings.ReplaceAll(blocks, "\n", "\r\n"),
		"unchained.json":        strings.ReplaceAll(blocks, "previousBlockHash", "other"),
		"unhashed.json":         strings.NewReplacer("blockHash", "a", `"revisions":[{"hash":"c3lzdGVt"}]`, `"b":0`).Replace(journalBlock(0, "") + blocks),
	} {
		t.Run(name, func(t *testing.T) {
			f.t, f.opts.Prefix = t, name+"/"
			f.wantWritten(writeExport(t, map[string]string{name: text}), 2)
		})
	}
}

func TestQLDBManifestChoosesFiles(t *testing.T) {
	f, files := newFixture(t), exportFiles()
	files["E.S.proofs.json"], files["copy.json"] = `{"Ledger":"cars"}`, files["2024/01/02/03/S.10-12.json"]
	if f.wantWritten(writeExport(t, files), 3); !strings.Contains(f.notes, "skipped (2), such as") {
		t.Fatalf("got %q", f.notes)
	}
	delete(files, "E.started.manifest")
	delete(files, "E.S.completed.manifest")
	f.wantRefused(writeExport(t, files), "proofs.json, line 1: expected a journal block")
}

func TestQLDBNoticeOfSkippedFiles(t *testing.T) {
	f, files := newFixture(t), exportFiles()
	files["S.13-20.json.xz"] = "\xfd7zXZ"
	if f.wantWritten(writeExport(t, files), 3); !strings.Contains(f.notes, "skipped (1), such as") || !strings.Contains(f.notes, ".json.xz") {
		t.Fatalf("got %q", f.notes)
	}
}

func TestQLDBUnlistedFileOverlapsAndExtends(t *testing.T) {
	f, files := newFixture(t), exportFiles()
	files["later.json"] = journalBlock(12, "DROP TABLE Cars") + journalBlock(13, "INSERT", `C "data":{},`)
	f.wantRefused(writeExport(t, files), "block 12 is repeated") // skipping the file would lose block 13
}
