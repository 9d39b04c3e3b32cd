package datafile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
)

// TestSavedWorkbooksEqualTheirCSV checks workbooks that LibreOffice and openpyxl saved against the
// CSV files that LibreOffice made of them. testdata/workbooks/generate.py creates both.
func TestSavedWorkbooksEqualTheirCSV(t *testing.T) {
	names, _ := filepath.Glob("testdata/workbooks/*.xlsx")
	if len(names) != 10 {
		t.Fatalf("found the workbooks %q, want 10", names)
	}
	key, _ := ParseTemplate("{id}")
	read := func(name string) (values []string, err error) {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		o := ReadOptions{Key: key, Workbook: WorkbookOptions{Numbers: xlsx.Displayed, DateFormat: "m/d/yyyy"}}
		err = ReadRecords(f, name, o, func(r Record) error {
			values = append(values, r.Key+"="+string(r.Value))
			return nil
		})
		return values, err
	}
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			got, err := read(name)
			if strings.HasSuffix(name, "formulas.openpyxl.xlsx") { // openpyxl does not calculate
				if err == nil || !strings.Contains(err.Error(), "cell B2 has a formula whose result was not saved") {
					t.Fatalf("got the error %v", err)
				}
				return
			}
			want, csvErr := read(strings.TrimSuffix(name, "xlsx") + "csv")
			if err != nil || csvErr != nil || len(got) != len(want) || len(want) == 0 {
				t.Fatalf("got %d records and %v; the CSV file has %d and %v", len(got), err, len(want), csvErr)
			}
			for i := range want {
				// LibreOffice saves a format's padding, which TestWorkbookPadding covers.
				if strings.ContainsAny(want[i], "_?") && strings.Contains(name, "numbers.") {
					got[i] = strings.ReplaceAll(got[i], " ", "")
					want[i] = strings.ReplaceAll(want[i], " ", "")
				}
				if got[i] != want[i] {
					t.Errorf("got %s, want %s", got[i], want[i])
				}
			}
		})
	}
}
