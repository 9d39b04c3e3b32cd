//go:build sql

package sql

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	ionDocument = `{decimals:[usd::1.10,-0.00,5.,1d3,1234567890123456789012345678901234567890.000000000010],
		numbers:[123456789012345678901234567890,0x1f,1.5e0,nan,-inf],
		times:[2024T,2024-02T,2024-02-29T,2024-02-29T23:04-00:00,2024-02-29T00:04:05.100+05:30,
			2024-02-29T03:04:05.000Z,2024-02-29T03:04:05.012345678901Z],
		blob:{{+/8=}},clob:{{"a\xff"}},'é':"ü😀\n\"a.ion",other:(a true null.struct {}),twice:1,twice:2}`
	ionDocumentAsJSON = `{"decimals":[1.10,-0.00,5,1e+3,1234567890123456789012345678901234567890.000000000010],` +
		`"numbers":[123456789012345678901234567890,31,1.5,null,null],` +
		`"times":["2024T","2024-02T","2024-02-29","2024-02-29T23:04-00:00","2024-02-29T00:04:05.100+05:30",` +
		`"2024-02-29T03:04:05.000Z","2024-02-29T03:04:05.012345678901Z"],` +
		`"blob":"+/8=","clob":"a\u00ff","é":"ü😀\n\"a.ion","other":["a",true,null,{}],"twice":1,"twice":2}`
	ionBlocks = `$ion_1_0 {blockAddress:{strandId:"S",sequenceNo:0},blockHash:{{AA==}}}
		{blockAddress:{strandId:"S",sequenceNo:1},blockHash:{{AQ==}},previousBlockHash:{{AA==}},
		transactionInfo:{documents:{'1D':{tableName:"T"}}},
		revisions:[{data:` + ionDocument + `,metadata:{id:"1D",version:0,txTime:2024-01-02T03:04:05.120Z}}]}`

	// ionToBinary rewrites the named text files as binary Ion.
	ionToBinary = `import io, sys
from amazon.ion.simpleion import dump_python, load_python
for name in sys.argv[1:]:
    values = load_python(io.StringIO(open(name, encoding="utf-8").read()), single_value=False)
    with open(name, "wb") as out:
        dump_python(values, out, binary=True, sequence_as_stream=True)
`
)

// TestIonScript converts a text and a binary export with the guide's commands.
func TestIonScript(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WantOutput("mkdir -p text/2024")
	for name, text := range map[string]string{
		"text/E.started.manifest":     `{exportId:"E",inclusiveStartTime:2024-01-01T00:00:00.000Z}`,
		"text/E.S.completed.manifest": `{keys:["2024/S.0-1.ion"]}`,
		"text/2024/S.0-1.ion":         ionBlocks,
		"to_binary.py":                ionToBinary,
	} {
		testkit.NoError(t, os.WriteFile(filepath.Join(d.WorkDir, name), []byte(text), 0o600))
	}
	d.WantOutput("cp -r text binary && " + python(t) + " to_binary.py binary/*.manifest binary/2024/*")

	var lines []string
	for _, b := range e2e.ShellBlocks(t)["docs/guides/migrate.md"] {
		if b.Test == "ion" {
			lines = b.Lines
		}
	}
	convert := "(" + strings.Replace(strings.Join(lines, " && "), "python3", python(t), 1) + ") 2>&1"
	for _, format := range []string{"text", "binary"} {
		load := "scribe import --from qldb-export --prefix " + format + "/ "
		d.WantOutput("rm -rf ion-export && mv "+format+" ion-export && ! "+load+"ion-export 2>&1", lines[0])
		d.WantOutput(convert+" && "+load+"journal-export", "1 written")
		d.WantOutput("scribe get "+format+"/T/1D", ionDocumentAsJSON)
		d.WantOutput("scribe get migrations/"+format+"/@000000000001", `"time":"2024-01-02T03:04:05.120Z"`, `"block_hash":"AQ=="`)
		d.WantOutput("cat journal-export/E.S.completed.manifest", `{"keys":["2024/S.0-1.json"]}`)
		d.WantOutput("! "+convert, "name a new directory")
		d.WantOutput("rm -r journal-export && truncate -s -2 ion-export/2024/*")
		d.WantOutput("! "+convert+" && test ! -e journal-export", "S.0-1.ion is truncated")
	}
}
