package config

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Setting is the value of one key and its origin.
type Setting struct {
	Key    string
	Value  string // in TOML syntax; a placeholder for a secret
	Origin string // "default", "scribe.toml:12", "environment SCRIBE_DATA_DIR", "command line --listen"
}

// String returns a line of TOML with the origin as a comment.
func (s Setting) String() string { return fmt.Sprintf("%-56s # %s", s.Key+" = "+s.Value, s.Origin) }

// fieldTexts returns the current value of each field.
func (l *loader) fieldTexts() []string {
	texts := make([]string, len(l.fields))
	for i, f := range l.fields {
		texts[i] = f.to.formatText()
	}
	return texts
}

// listSettings lists all fields. given holds the values as the user set them, before defaults were
// derived from other settings.
func (l *loader) listSettings(given []string) []Setting {
	all := make([]Setting, len(l.fields))
	for i, f := range l.fields {
		s := Setting{Key: f.key, Value: f.to.formatText(), Origin: "default"}
		o, set := l.source[f.key]
		_, inFile := l.source[f.key+"_file"]
		switch {
		case s.Value != given[i] && inFile:
			s.Origin = "read from " + f.key + "_file"
		case s.Value != given[i]:
			s.Origin = "derived from other settings"
		case slices.Contains(l.scaled, f.key):
			s.Origin = "scaled to " + l.c.Memory.String()
		case set && o.name == f.key:
			s.Origin = o.source
		case set:
			s.Origin = o.source + " " + o.name
		}
		s.Value = f.formatTOML()
		all[i] = s
	}
	return all
}

// quoteTOML returns text as a TOML string, which uses the same escapes as JSON.
func quoteTOML(text string) string {
	b, _ := json.Marshal(text) // encoding a string cannot fail
	return strings.ReplaceAll(string(b), "\x7f", `\u007f`)
}
