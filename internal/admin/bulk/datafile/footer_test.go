package datafile

import (
	"strings"
	"testing"
)

const (
	statement  = "Day,Text,Amount\n04/13/2026,Rent,-900.00\n04/14/2026,Pay,1500.00\n04/15/2026,Shop,-20.10\n"
	disclaimer = "This download is for your own use and,,\ndoes not replace your statement.,,\nExample Securities,,\n"
)

// readWithNotes returns the number of records of a table, and the notes about rows that are read as data.
func readWithNotes(t *testing.T, text string, o ReadOptions) (records int, notes string) {
	t.Helper()
	o.Note = func(note string) {
		if strings.HasPrefix(note, "read as data") || strings.Contains(note, "--last-line") {
			notes += note + "\n"
		}
	}
	keys, err := readKeys(text, "{#}", o)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return len(strings.Fields(keys)), notes
}

// A footer with prose is an error, and any other a note.
func TestWholeFooterIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		o       ReadOptions
		lines   string
		records int
		isNote  bool
	}{
		"after empty rows":      {text: statement + ",,\n,,\n" + disclaimer, lines: "lines 7-9", records: 6},
		"directly below":        {text: statement + disclaimer, lines: "lines 5-7", records: 6},
		"first line skipped":    {text: statement + "\n" + disclaimer, o: ReadOptions{SkipLines: lines(6, 6)}, lines: "lines 7-8", records: 5},
		"paragraphs":            {text: statement + "\n" + disclaimer + "\n" + disclaimer, lines: "lines 6-12", records: 9},
		"longer than a tally":   {text: statement + strings.Repeat("Note: a,,\n", 30), lines: "lines 5-34", records: 33, isNote: true},
		"quoted line breaks":    {text: statement + "\nSource: bank,,\n\"All rights\nreserved\",,", lines: "lines 6-8", records: 5, isNote: true},
		"commas in the text":    {text: statement + "Prices may be delayed, or wrong,\nCall us, or write, today\n", lines: "lines 5-6", records: 5, isNote: true},
		"figures":               {text: statement + "\nClosing balance,,79.90\nAccount,4711,\n2026,,\n", lines: "lines 6-8", records: 6, isNote: true},
		"in the second column":  {text: statement + ",Prices may be delayed,\n,Example Securities,\n", lines: "lines 5-6", records: 5, isNote: true},
		"padded":                {text: statement + "\n" + strings.ReplaceAll(disclaimer, ",", ""), o: ReadOptions{Pad: true}, lines: "lines 6-8", records: 6},
		"below a skipped total": {text: statement + "Total,,579.90\n" + disclaimer, o: ReadOptions{Totals: Drop}, lines: "lines 6-8", records: 6},
		"one line":              {text: statement + "Source: bank,,\n", lines: "line 5", records: 4, isNote: true},
		"table of words":        {text: "a,b,c\nAnn,Rome,Italy\nBob,Oslo,Norway\nCy,Bern,\n\n" + disclaimer, lines: "lines 6-8", records: 6},
		"below names":           {text: "Payee,Day,Amount\nAnn,04/13/2026,1\nBob,04/14/2026,2\nCy,04/15/2026,3\nExample Securities,,\n" + disclaimer, lines: "lines 5-8", records: 7, isNote: true},
		"record without amount": {text: strings.Replace(statement, "-20.10", "", 1) + disclaimer, lines: "lines 5-7", records: 6},
	} {
		t.Run(name, func(t *testing.T) {
			if c.isNote {
				records, notes := readWithNotes(t, c.text, c.o)
				isNamed := strings.Contains(notes, "rules: "+c.lines+";") && strings.Count(notes, "read as data") == 1
				if records != c.records || !isNamed || !strings.HasSuffix(notes, "--last-line 4\n") {
					t.Errorf("%d records and the notes %q, want %d and a note about %s", records, notes, c.records, c.lines)
				}
			} else {
				kept := strings.TrimPrefix(c.lines, "lines ")
				_, err := readKeys(c.text, "{#}", c.o)
				if err == nil || !strings.Contains(err.Error(), "--last-line 4 leaves it out, and --keep-lines "+kept+" ") {
					t.Errorf("got %v, want an error about %s", err, c.lines)
				}
				keeping := c.o
				err = keeping.KeepLines.Set(kept)
				if records, _ := readWithNotes(t, c.text, keeping); err != nil || records != c.records {
					t.Errorf("with the lines kept: %d records, %v", records, err)
				}
			}
			c.o.LastLine = 4
			if records, notes := readWithNotes(t, c.text, c.o); records != 3 || notes != "" {
				t.Errorf("with the advice: %d records and the notes %q", records, notes)
			}
		})
	}
}

func TestLastLineIsNotSuggestedAboveRecords(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		o    ReadOptions
	}{
		"a remark within the table": {text: statement + "\n" + disclaimer + "04/16/2026,Gas,-5.00\n"},
		"a pending payment":         {text: statement + "04/16/2026,Card payment at the station,\n"},
		"a word for an amount":      {text: statement + "04/16/2026,Gas,pending\n"},
		"a record after a gap":      {text: statement + "\n04/16/2026,Gas,-5.00\n"},
		"pending below a gap":       {text: statement + "\n04/16/2026,Gas,\n04/17/2026,Bread,\n"},
		"pending below a heading":   {text: statement + "Pending,,\n04/16/2026,Gas,\n"},
		"mostly empty columns":      {text: "title,note\nUp,\nHeat,good\nTron,\nGone with the Wind,\n"},
		"confirmed lines":           {text: statement + disclaimer, o: ReadOptions{KeepLines: lines(5, 7)}},
	} {
		if _, notes := readWithNotes(t, c.text, c.o); strings.Contains(notes, "--last-line") {
			t.Errorf("%s: %s", name, notes)
		}
	}
}

func TestStatementWithoutTransactions(t *testing.T) {
	_, err := readKeys("Day,Text,Amount\n,,\nNo transactions in this period,,\nExample Securities,,\n", "{#}", ReadOptions{})
	if err == nil || !strings.Contains(err.Error(), "--last-line 1 leaves it out, and --keep-lines 3-4") {
		t.Error(err)
	}
}

func TestErrorsInAFooterNameItsRemedy(t *testing.T) {
	for _, footer := range []string{disclaimer, strings.ReplaceAll(disclaimer, ",", "")} {
		if _, err := readKeys(statement+"\n"+footer, "{Text}", ReadOptions{}); err == nil || !strings.Contains(err.Error(), "--last-line 4") {
			t.Errorf("%q: %v", footer, err)
		}
	}
}
