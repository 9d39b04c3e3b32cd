package config

import (
	"strings"
	"testing"
)

func TestPastedSpacesAreRead(t *testing.T) {
	for text, want := range map[string]string{
		"[node]\nid =\u00a02\n": "node.id = 2",
		"\u200b[node]\u2060\n\u3000i\u00add\u202f= 2\u00a0# it's\n": "node.id = 2",
		"node.data_dir\u00a0= \"a\\\"\u00a0b\"":                     "node.data_dir = a\"\u00a0b",
		"# \"\nnode.data_dir\u00a0= '''a'\u00a0b'''":                "node.data_dir = a'\u00a0b",
		"storage.seal_age = \"5\u2009min\u00a0\"":                   "storage.seal_age = 5m",
		"node.data_dir = \"a\u00a0\"":                               "node.data_dir = a\u00a0",
	} {
		got, err := Load([]string{"--config", "s.toml"}, nil, fileOf(text))
		if err != nil || !strings.Contains(got.String(), want+"\n") {
			t.Errorf("%q does not give %q: %v", text, want, err)
		}
	}
}

func TestPastedCharactersAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"cluster.initial = [\"1=a:1\u200e\"]":    "U+200E (an invisible character)",
		"log.level = \"in\u00adfo\"":             "U+00AD (an invisible character)",
		"node.\"id\u00a0\" = 1":                  "U+00A0 (a no-break space)",
		"node.id = \u22121":                      "unexpected non-ASCII character at start of value; the line contains U+2212 (a typographic dash)",
		"node.region = \"eu\u2011west\"":         "U+2011 (a typographic dash)",
		"log.level = \"info”":                    "U+201D (a typographic quote)",
		"node.id ＝ 1":                            "U+FF1D (a full-width character)",
		"node.id = 1\u2028log.level = \"info\"":  "U+2028 (a typographic space)",
		"[node]\nid =\u00a01\nid = 2 # “second”": "s.toml:3:1: id: invalid TOML: key id is already defined\n",
	} {
		if _, err := Load([]string{"--config", "s.toml"}, nil, fileOf(text)); err == nil || !strings.Contains(err.Error()+"\n", want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
