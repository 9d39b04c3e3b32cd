package reconcile

import (
	"bytes"
	"cmp"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestTransferGroups(t *testing.T) {
	const adds = `"adds":[{"key":"a","amount":"-1"},{"key":"b","amount":"1"}],"salt":"000102030405060708090a0b0c0d0e0f"}`
	const applied = `{"outcome":"applied",` + adds
	both := []string{"a", "b"}
	withData := func(depth int) string {
		return `{"outcome":"applied","data":` + strings.Repeat("[", depth) + strings.Repeat("]", depth) + "," + adds
	}
	for name, tc := range map[string]struct {
		record    string
		row       Row
		following []string
		want      TransferGroup
	}{
		"applied":               {applied, Row{}, both, GroupPay},
		"appended":              {applied, Row{State: Reconciled}, both, ""},
		"declined":              {`{"outcome":"declined","reason":{"code":"key_not_found","key":"a"},` + adds, Row{}, both, GroupDeclined},
		"declined when retried": {applied, Row{State: Declined}, both, GroupDeclined},
		"subject":               {`{"outcome":"applied","has_subject":true,` + adds, Row{}, []string{"t/data", "a", "b"}, GroupSubject},
		"no adds":               {applied, Row{}, nil, GroupReview},
		"other adds":            {applied, Row{}, []string{"c", "b"}, GroupReview},
		"deleted since":         {applied, Row{Since: &client.Entry{Op: client.OpDelete}}, both, GroupReview},
		"binary key":            {applied, Row{Origin: Origin{KeyB64: []byte{0xff}}}, both, GroupReview},
		"another letter case":   {`{"Outcome":"applied",` + adds, Row{}, both, GroupReview},
		"not JSON":              {"{", Row{}, both, GroupReview},
		"deep data":             {withData(9000), Row{}, both, GroupPay},
		"the deepest data":      {withData(10_000), Row{}, both, GroupReview},
	} {
		row := &tc.row
		row.Op, row.ContentType, row.Value = client.OpPut, integer.TransferContentType, []byte(tc.record)
		w := &write{rows: []*Row{row}}
		for _, key := range tc.following {
			w.rows = append(w.rows, &Row{Origin: Origin{KeyText: key, ContentType: integer.ContentType}})
		}
		describeTransfers(w, nil, deferredAccounts{})
		var got TransferGroup
		if row.Transfer != nil {
			got = cmp.Or(row.Transfer.Withheld, GroupPay)
			if len(encode([]*Row{row})) == 0 {
				t.Errorf("%s: its row cannot be encoded", name)
			}
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// applyAdds returns the balances after a transfer between two accounts, and whether its conditions hold.
func applyAdds(balances map[string]int, adds []transfer.Add) (map[string]int, bool) {
	number := func(text string) int {
		n, _ := strconv.Atoi(text)
		return n
	}
	after := maps.Clone(balances)
	for _, add := range adds {
		_, exists := after[add.Key]
		after[add.Key] += number(add.Amount)
		if (add.IfExists && !exists) || after[add.Key] < number(cmp.Or(add.Min, "-999")) || after[add.Key] > number(cmp.Or(add.Max, "999")) {
			return balances, false
		}
	}
	return after, true
}

func TestDeferringSubjectsDeclinesNothing(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	overtakes := 0
	for range 5000 {
		var first, later [][]transfer.Add
		balances, deferred := map[string]int{}, deferredAccounts{}
		for range 12 {
			amount, accounts := pick("1", "2", "5"), random.Perm(4)
			adds := []transfer.Add{{Key: strconv.Itoa(accounts[0]), Amount: "-" + amount, Min: pick("", "0", "0", "-2")},
				{Key: strconv.Itoa(accounts[1]), Amount: amount, Max: pick("", "", "4", "6"), IfExists: random.IntN(4) == 0}}
			var isApplied bool
			balances, isApplied = applyAdds(balances, adds)
			switch {
			case !isApplied:
			case deferred.place(adds, TransferGroup(pick("pay", "pay", "with-subject"))) == GroupPay:
				first = append(first, adds)
				overtakes += len(later)
			default:
				later = append(later, adds)
			}
		}
		balances = map[string]int{}
		for _, adds := range slices.Concat(first, later) {
			var isApplied bool
			balances, isApplied = applyAdds(balances, adds)
			if !isApplied {
				t.Fatalf("%v is declined in the order %v, %v", adds, first, later)
			}
		}
	}
	if overtakes == 0 {
		t.Error("every transfer after a subject is deferred")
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
