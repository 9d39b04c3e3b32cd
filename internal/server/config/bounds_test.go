package config

import (
	"strings"
	"testing"
)

func TestFileBeyondALimitIsRejected(t *testing.T) {
	repeat := strings.Repeat
	deepKey := repeat("a.", 2000) + "a"
	for name, c := range map[string]struct{ file, want string }{
		"size":            {repeat("#", maxFileBytes+1), "s.toml: the file is too large"},
		"dotted key":      {"# a\n" + deepKey + " = 1", "s.toml:2: the key is too deep"},
		"quoted parts":    {repeat(`"=" . '#' . `, 100) + "a = 1", "too deep"},
		"table":           {"[" + deepKey + "]", "too deep"},
		"array of tables": {"[[" + deepKey + "]]", "too deep"},
		"after a string":  {"a = '''\n\"'''' # '\n" + deepKey + " = 1", "s.toml:3: the key is too deep"},
		"arrays":          {"a = " + repeat("[\n", 100), "s.toml:9: arrays and tables are nested"},
		"inline tables":   {"a = " + repeat("{a=", 100), "nested too deeply"},
		"long key":        {repeat("a", 300) + " = {b = 1}", "too long"},
		"long table":      {"a = [1]\n['" + repeat("a", 300) + "']", "s.toml:2: the key is too long"},
		"many keys":       {repeat("a.b.c = 1\n", 2000), "s.toml:1001: the file has too many keys"},
		"many tables":     {repeat("[[a]]\n", 2000), "too many keys"},
		"many items":      {"a = [" + repeat("1,", maxFileItems+1) + "]", "too many list items"},
		"unclosed string": {`a = "` + repeat(`\" `, 50_000), "invalid TOML"},
	} {
		_, err := Load([]string{"--config", "s.toml"}, nil, fileOf(c.file))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %.200v, want %q", name, err, c.want)
		}
	}
}

func TestStringsAndCommentsHaveNoDepth(t *testing.T) {
	text := strings.Repeat("a.[{=", 100)
	for _, quote := range []string{`"`, `'`, `"""`, `'''`} {
		if err := checkBounds("s.toml", "a = [ # "+text+"\n"+quote+text+quote+"]"); err != nil {
			t.Errorf("in %s: %v", quote, err)
		}
	}
}

func TestEndlessFileIsRejected(t *testing.T) {
	for variable, want := range map[string]string{"SCRIBE_CONFIG": "too large", "SCRIBE_TIER_S3_ACCESS_KEY_ID_FILE": "single line"} {
		_, err := Load(nil, []string{variable + "=/dev/zero"}, ReadFile)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", variable, err, want)
		}
	}
}
