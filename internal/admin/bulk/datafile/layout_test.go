package datafile

import (
	"strings"
	"testing"
)

func TestLeadingEmptyRowsChangeNothing(t *testing.T) {
	cases := map[string]readCase{
		"named key":   {text: clean},
		"numbered":    {text: clean, key: "{#}"},
		"header line": {text: clean, key: "{#}", o: ReadOptions{HeaderLine: 1}},
		"no header":   {text: with("id,name\n", ""), o: ReadOptions{Columns: []string{"id", "name"}}},
		"entries":     {text: "key,value\na,1\n", key: "-"},
		"header only": {text: "id,name\n", key: "{#}"},
	}
	for name, plain := range cases {
		want, _, err := plain.read(t)
		if err != nil {
			t.Fatal(err)
		}
		for _, separator := range strings.Split(separators, "") {
			for _, leading := range []string{",\n", ",,\n", ",,,,\r\n,,,,\r\n", "\n,\n\n", byteOrderMark + ",\n", " , \n", `"",""` + "\n", strings.Repeat(",\n", 2*sampleRows)} {
				c := plain
				c.text = strings.ReplaceAll(leading+plain.text, ",", separator)
				if got, _, err := c.read(t); got != want || err != nil {
					t.Errorf("%s, %.40q: got %s, %v; want %s", name, c.text, got, err, want)
				}
			}
		}
	}
}

func TestLeadingSeparatorsDoNotHideAmbiguity(t *testing.T) {
	for text, want := range map[string]string{
		",,\nApril\n" + clean:   "line 2 has no separator",
		",,\n" + with(",", ";"): "line 1 has no separator",
		",,\n,,\n":              "no header found",
	} {
		if _, err := readKeys(text, "{#}", ReadOptions{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestSeparatorIsAValueOfASingleColumn(t *testing.T) {
	got, err := readKeys(",\n;\na\n", "{sign}", ReadOptions{Columns: []string{"sign"}, Separator: '\t'})
	if got != ", ; a" || err != nil {
		t.Errorf("with a separator: got %q, %v", got, err)
	}
	got, err = readKeys("|\na\n", "{sign}", ReadOptions{Columns: []string{"sign"}})
	if got != "| a" || err != nil {
		t.Errorf("without a separator: got %q, %v", got, err)
	}
}
