package reconcile

import (
	"bytes"
	"cmp"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/integer"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestTransferGroups(t *testing.T) {
	const adds = `"adds":[{"key":"a","amount":"-1"},{"key":"b","amount":"1"}]}`
	const applied = `{"outcome":"applied",` + adds
	both := []string{"a", "b"}
	for name, tc := range map[string]struct {
		record    string
		row       Row
		following []string
		want      TransferGroup
	}{
		"applied":               {applied, Row{}, both, GroupPay},
		"appended":              {applied, Row{State: Reconciled}, both, ""},
		"declined":              {`{"outcome":"declined",` + adds, Row{}, both, GroupDeclined},
		"declined when retried": {applied, Row{State: Declined}, both, GroupDeclined},
		"subject":               {`{"outcome":"applied","has_subject":true,` + adds, Row{}, []string{"t/data", "a", "b"}, GroupSubject},
		"no adds":               {applied, Row{}, nil, GroupReview},
		"other adds":            {applied, Row{}, []string{"c", "b"}, GroupReview},
		"deleted since":         {applied, Row{Since: &client.Entry{Op: client.OpDelete}}, both, GroupReview},
		"binary key":            {applied, Row{Origin: Origin{KeyB64: []byte{0xff}}}, both, GroupReview},
		"not JSON":              {"{", Row{}, both, GroupReview},
	} {
		row := &tc.row
		row.Op, row.ContentType, row.Value = client.OpPut, integer.TransferContentType, []byte(tc.record)
		w := &write{rows: []*Row{row}}
		for _, key := range tc.following {
			w.rows = append(w.rows, &Row{Origin: Origin{KeyText: key, ContentType: integer.ContentType}})
		}
		describeTransfers(w)
		var got TransferGroup
		if row.Transfer != nil {
			got = cmp.Or(row.Transfer.Withheld, GroupPay)
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestTransferFilesAreSplit(t *testing.T) {
	files, err := NewTransferFiles(t.TempDir())
	testkit.NoError(t, err)
	for range maxFileTransfers + 1 {
		testkit.NoError(t, files.Add(&Transfer{Key: "t"}))
	}
	testkit.NoError(t, files.Flush())
	for i, want := range []int{maxFileTransfers, 1} {
		text, err := os.ReadFile(files.Names[GroupPay][i])
		testkit.NoError(t, err)
		if got := bytes.Count(text, []byte("\n")); got != want {
			t.Errorf("file %d has %d transfers, want %d", i, got, want)
		}
	}
}
