package config

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Setting is the value of one key, and where it comes from.
type Setting struct {
	Key    string
	Value  string // as TOML writes it; a placeholder for a secret
	Origin string // "default", "scribe.toml:12", "environment SCRIBE_DATA_DIR", "command line --listen"
}

// String is a line of TOML, with the origin as its comment.
func (s Setting) String() string { return fmt.Sprintf("%-56s # %s", s.Key+" = "+s.Value, s.Origin) }

// texts returns the present value of each field.
func (l *loader) texts() []string {
	texts := make([]string, len(l.fields))
	for i, f := range l.fields {
		texts[i] = f.to.text()
	}
	return texts
}

// settings lists all fields. given has their texts from before some were derived from others.
func (l *loader) settings(given []string) []Setting {
	all := make([]Setting, len(l.fields))
	for i, f := range l.fields {
		s := Setting{Key: f.key, Value: f.to.text(), Origin: "default"}
		o, set := l.source[f.key]
		_, inFile := l.source[f.key+"_file"]
		switch {
		case s.Value != given[i] && inFile:
			s.Origin = "read from " + f.key + "_file"
		case s.Value != given[i]:
			s.Origin = "follows from other settings"
		case slices.Contains(l.scaled, f.key):
			s.Origin = "scaled to " + l.c.Memory.String()
		case set && o.name == f.key:
			s.Origin = o.source
		case set:
			s.Origin = o.source + " " + o.name
		}
		if f.to.accepts("") {
			s.Value = quote(s.Value)
		}
		all[i] = s
	}
	return all
}

// quote writes a string of TOML, which has the escapes of JSON.
func quote(text string) string {
	b, _ := json.Marshal(text) // a string always has an encoding
	return strings.ReplaceAll(string(b), "\x7f", `\u007f`)
}
