package config

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCommandValue(t *testing.T) {
	for text, want := range map[string][]string{
		"":                          nil,
		" vault\tkv  get a,b=*\n":   {"vault", "kv", "get", "a,b=*"},
		`sh -c 'a | b "$C"' ""`:     {"sh", "-c", `a | b "$C"`, ""},
		`"C:\my keys\get" a"'"b`:    {`C:\my keys\get`, "a'b"},
		`get "it's"' "quoted"' end`: {"get", `it's "quoted"`, "end"},
	} {
		var got []string
		v := commandValue{&got}
		if !v.setText(text) || !slices.Equal(got, want) || !v.setText(v.formatText()) || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{" ", "''", "a 'b", "a | b", "a $B", "a > b", "a; b", "a \x00"} {
		if (commandValue{new([]string)}).setText(text) {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestMasterKeyConflicts(t *testing.T) {
	for want, environ := range map[string][]string{
		"cannot be combined":                    {"SCRIBE_ERASURE_MASTER_KEY_FILE=f", "SCRIBE_ERASURE_MASTER_KEY_COMMAND=c"},
		"requires erasure.master_key_file or e": {"SCRIBE_SIGNING_WRAP_KEY=true"},
	} {
		if _, err := Load(nil, environ, os.ReadFile); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", environ, err)
		}
	}
}

func TestMasterKeyProbe(t *testing.T) {
	load := func(text string) (Config, error) {
		return Load([]string{"--config", "s.toml", "--master-key-file", "m"}, nil, fileOf("erasure.master_key_probe = "+text))
	}
	for text, want := range map[string]time.Duration{`"auto"`: ProbeAuto, `"Off"`: ProbeOff, "false": ProbeOff, `"5m"`: 5 * time.Minute} {
		if c, err := load(text); err != nil || c.Erasure.MasterKeyProbe != want {
			t.Errorf("%s: %v, %v", text, c.Erasure.MasterKeyProbe, err)
		}
	}
	for _, text := range []string{"0", "true", `"-1ns"`, `"10ms"`} {
		if _, err := load(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
