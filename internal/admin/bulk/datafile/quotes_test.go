package datafile

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// readNotes returns the notes in a table of the columns id, note and amount.
func readNotes(text string, o ReadOptions) (notes []string, err error) {
	o.Key, err = ParseTemplate("{id}")
	if err != nil {
		return nil, err
	}

	err = ReadRecords(strings.NewReader(text), "statement.csv", o, func(r Record) error {
		var fields struct{ Note string }
		err := json.Unmarshal(r.Value, &fields)
		notes = append(notes, fields.Note)
		return err
	})
	return notes, err
}

const statementHeader = "id,note,amount\n"

func TestBlanksAfterClosingQuote(t *testing.T) {
	for _, text := range []string{
		statementHeader + "1,\"Rent, May\"\t,\"1,250.00\" \t\n",
		statementHeader + "1,\"Rent, May\" ,\"1,250.00\"\t",
		"\"id\"\t,\"note\"\t,\"amount\"\r\n\"1\"\t,\"Rent, May\"\t,\"5\"\r\n",
		"id\tnote\tamount\n1\t\"Rent, May\" \t5\n",
	} {
		if notes, err := readNotes(text, ReadOptions{}); err != nil || !slices.Equal(notes, []string{"Rent, May"}) {
			t.Errorf("%q: got %q, %v", text, notes, err)
		}
	}
}

func TestLooseQuotes(t *testing.T) {
	for cell, want := range map[string]string{
		`"Payment for "rent"; ref 7"`:  `Payment for "rent"; ref 7`,
		`"for "rent""`:                 `for "rent"`,
		`""rent" , paid"`:              "", // It has a cell too many.
		`""rent" paid"`:                `"rent" paid`,
		`"12""`:                        `12"`,
		`"say ""hi"", twice"`:          `say "hi", twice`,
		`"""hi"""`:                     `"hi"`,
		`"a "" b " c"`:                 `a "" b " c`,
		"\"two\nlines\"":               "two\nlines",
		`"unclosed,5` + "\n" + `2,"x"`: "", // It would swallow a row.
	} {
		notes, err := readNotes(statementHeader+"1,"+cell+`,"1,250.00"`+"\n", ReadOptions{LooseQuotes: true})
		if isRejected := err != nil; isRejected != (want == "") || (!isRejected && !slices.Equal(notes, []string{want})) {
			t.Errorf("%s: got %q, %v, want %q", cell, notes, err, want)
		}
	}

	notes, err := readNotes(statementHeader+"1,\"a \"b\"\" c\nd\",5", ReadOptions{LooseQuotes: true, Multiline: true})
	if err != nil || !slices.Equal(notes, []string{"a \"b\"\" c\nd"}) {
		t.Errorf("with Multiline: got %q, %v", notes, err)
	}
}

func TestQuoteErrorNamesOnlyFlagsThatReadTheRow(t *testing.T) {
	options := map[string]ReadOptions{"--loose-quotes": {LooseQuotes: true}, "--no-quotes": {NoQuotes: true}}
	for line, want := range map[string][]string{
		`1,"for "rent"; ref 7","1,250.00"`: {"--loose-quotes"},
		`1,"for "rent"","3.50"`:            {"--loose-quotes"},
		`1,"for "rent"",3.50`:              {"--loose-quotes", "--no-quotes"},
		`1,"Best" of,3.50`:                 {"--no-quotes"},
		`1,"Best of,3.50`:                  {"--no-quotes"},
		`1,"for "rent", May","1,250.00"`:   nil,
		`1,"Best of,"1,250.00"`:            nil,
	} {
		text := statementHeader + line + "\n2,Coffee,3\n"
		_, err := readNotes(text, ReadOptions{})
		if err == nil {
			t.Errorf("%s was accepted", line)
			continue
		}

		flags := regexp.MustCompile(`--[a-z-]+`).FindAllString(err.Error(), -1)
		if !slices.Equal(flags, want) {
			t.Errorf("%s: got %q, want the flags %q", line, err, want)
		}
		for _, flag := range flags {
			if notes, err := readNotes(text, options[flag]); err != nil || len(notes) != 2 {
				t.Errorf("%s with %s: got %q, %v", line, flag, notes, err)
			}
		}
	}
}

func TestQuotedNotesAreReadExactly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		note := rapid.StringOfN(rapid.RuneFrom([]rune("a\", \t")), 0, 8, -1).Draw(t, "note")
		padding := rapid.SampledFrom([]string{"", " ", "\t"}).Draw(t, "padding")
		table := func(cell string) string {
			return statementHeader + `1,"` + cell + `"` + padding + ",\"5\"\n2,\"b\",\"6\"\n"
		}
		doubled := strings.ReplaceAll(note, `"`, `""`)

		for _, o := range []ReadOptions{{}, {LooseQuotes: true}} {
			if notes, err := readNotes(table(doubled), o); err != nil || !slices.Equal(notes, []string{note, "b"}) {
				t.Fatalf("with LooseQuotes %t: got %q, %v", o.LooseQuotes, notes, err)
			}
		}

		// If a quote precedes a separator, no reader can tell where the note ends. Nor can it tell a note
		// whose quotes are all in pairs from one whose writer has doubled them.
		isAmbiguous := regexp.MustCompile(`"[ \t]*,`).MatchString(note) || !strings.Contains(strings.ReplaceAll(note, `""`, ""), `"`)
		notes, err := readNotes(table(note), ReadOptions{LooseQuotes: true})
		if !isAmbiguous && (err != nil || !slices.Equal(notes, []string{note, "b"})) {
			t.Fatalf("without doubled quotes: got %q, %v", notes, err)
		}
	})
}

// Without quotes, these headers would be split inside their last name.
func TestQuoteErrorOfHeaderDoesNotNameNoQuotes(t *testing.T) {
	for _, header := range []string{`"Id"|"Size "in""|"Amount, EUR"`, `"Payee";"Size "in"";"Ref;No"`} {
		_, _, err := readCase{text: header + "\n", key: "{#}"}.read(t)
		if err == nil || !strings.Contains(err.Error(), "--loose-quotes") || strings.Contains(err.Error(), "--no-quotes") {
			t.Errorf("%s: got %v", header, err)
		}
	}
}

func TestLooseQuotesDoNotSplitAWellFormedCell(t *testing.T) {
	const text = "id,amount,note\n1,5,\"Invoice \"\"A7\"\"\nSmith,17,Main Street\"\n2,6,\"for \"rent\" May\"\n"
	_, err := readNotes(text, ReadOptions{LooseQuotes: true})
	if err == nil || !regexp.MustCompile(`^line 2: .*--multiline.*--keep-lines 2`).MatchString(err.Error()) {
		t.Errorf("got %v", err)
	}

	for _, c := range []struct {
		text string
		o    ReadOptions
		want []string
	}{
		{text, ReadOptions{Multiline: true}, []string{"Invoice \"A7\"\nSmith,17,Main Street", `for "rent" May`}},
		{text, ReadOptions{KeepLines: lines(2, 2)}, []string{`Invoice ""A7"`, `Main Street"`, `for "rent" May`}},
		{"id,note\n1,\"12\"\"\n2,\"15\"\"\n", ReadOptions{}, []string{`12"`, `15"`}},
		{"id,note\n1,\"a \"\"b\"\" c\nd\"", ReadOptions{}, []string{"a \"b\" c\nd"}},
	} {
		c.o.LooseQuotes = true
		if notes, err := readNotes(c.text, c.o); err != nil || !slices.Equal(notes, c.want) {
			t.Errorf("%q with %+v: got %q, %v", c.text, c.o, notes, err)
		}
	}
}
