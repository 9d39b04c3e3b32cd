package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/readlog"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestReadersSearchVersionsInGroups(t *testing.T) {
	versions := func(yield func(*client.Entry, error) bool) {
		for i, op := range []client.Op{client.OpPut, client.OpDelete, client.OpPut, client.OpPut} {
			yield(&client.Entry{Seq: uint64(9 - i), Op: op, Time: time.UnixMicro(1)}, nil)
		}
	}
	got := ""
	for group := range groupPuts(versions, 2) {
		got += fmt.Sprint(group)
	}
	if got != "[{7 1} {9 1}][{6 1}]" {
		t.Errorf("got %s", got)
	}
}

func TestReadersRejectsLogOfOtherLedger(t *testing.T) {
	const line = `{"time":"2030-01-01T12:00:00Z","origin":%q,"route":"/v1/kv","seqs":[[1,1]],"last_written":"2029-12-24T09:30:00Z"}` + "\n"
	search := &readlog.Search{Origins: readlog.Origins{Current: "ours", Ends: map[string]uint64{"ours": 9}}}
	for origins, wantError := range map[string]bool{"": false, "ours": false, "theirs ours": false, "theirs theirs": true} {
		var lines []byte
		for origin := range strings.FieldsSeq(origins) {
			lines = fmt.Appendf(lines, line, origin)
		}
		name := filepath.Join(t.TempDir(), "reads.log")
		testkit.NoError(t, os.WriteFile(name, lines, 0o600))

		err := new(readersCmd).searchFile(t.Context(), search, name, false)
		if (err != nil) != wantError {
			t.Errorf("lines of %q: %v", origins, err)
		}
	}
}
