package config

import (
	"strings"
	"testing"
)

func TestErasureSettings(t *testing.T) {
	const master = "[erasure]\nmaster_key_file = 'm'\n"
	const buckets = master + "backend = 's3'\n[tier]\nbackend = 's3'\n[tier.s3]\nbucket = 'one'\nprefix = 'cold'\n[erasure.s3]\n"
	for file, want := range map[string]string{
		master: "",
		master + "dir = '/srv/cold-keys'\n[tier]\ndir = '/srv/cold'": "",
		master + "dir = '/srv/cold/keys'\n[tier]\ndir = '/srv/cold'": "overlaps the cold tier",
		master + "dir = 'scribe-data/cold'":                          "overlaps the cold tier",
		"[erasure]\ndir = '/keys'":                                   "requires erasure.master_key_file",
		master + "[erasure.s3]\nbucket = 'keys'":                     `requires erasure.backend = "s3"`,
		buckets:                                                      "needs erasure.s3.bucket",
		buckets + "bucket = 'two'":                                   "",
		buckets + "bucket = 'one'\nprefix = 'keys'":                  "",
		buckets + "bucket = 'one'":                                   "overlaps the cold tier",
		buckets + "bucket = 'two'\nobject_lock = true":               "object_lock",
		buckets + "bucket = 'two'\naccess_key_id = 'a'":              "requires erasure.s3.secret_access_key",
	} {
		_, err := Load([]string{"--config", "s.toml"}, nil, fileOf(file))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", file, err, want)
		}
	}
}
