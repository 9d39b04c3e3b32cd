package config

import (
	"strings"
	"testing"
)

func TestEveryFlagRejectsAnEmptyValue(t *testing.T) {
	var c Config
	for _, f := range schemaFields(&c) {
		if f.flag == "" {
			continue
		}
		_, err := Load([]string{"--" + f.flag + "="}, nil, fileOf(""))
		if err == nil || !strings.Contains(err.Error(), "--"+f.flag+": needs a value") {
			t.Errorf("--%s: got %v", f.flag, err)
		}
	}
}
