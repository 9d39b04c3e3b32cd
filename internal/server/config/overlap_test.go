package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOverlapFollowsSymbolicLinks(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"cold", "keys"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{
		"to-cold": "cold", "to-keys": "keys", "to-root": root, "to-new": "cold/new", "cold/out": "../keys", "cycle": "missing/../cycle",
	} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}

	for keys, wantOverlap := range map[string]bool{
		"to-cold": true, "to-cold/not/yet": true, "to-root": true, "to-new": true, "cold/out": true,
		"to-keys": false, "to-root/cold-keys": false, "cycle": false,
	} {
		file := "[erasure]\nmaster_key_file = 'm'\ndir = '" + filepath.Join(root, keys) + "'\n[tier]\ndir = '" + filepath.Join(root, "cold") + "'"
		_, err := Load([]string{"--config", "s.toml"}, nil, fileOf(file))
		if (err != nil) != wantOverlap || err != nil && !strings.Contains(err.Error(), "overlaps the cold tier") {
			t.Errorf("%s: got %v, want an overlap: %t", keys, err, wantOverlap)
		}
	}
}
