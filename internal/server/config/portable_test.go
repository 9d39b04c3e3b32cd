package config

import (
	"io/fs"
	"strings"
	"testing"
)

// loadAt loads a configuration file with the given path and content.
func loadAt(path, content string, environ ...string) (Config, error) {
	return Load([]string{"--config", path}, environ, func(name string) ([]byte, error) {
		if name == path {
			return []byte(content), nil
		}
		return nil, fs.ErrNotExist
	})
}

func TestPortablePaths(t *testing.T) {
	const portable = "node.portable = true\n"
	const keyFile = "signing.key_file = 'signing.key'\n"
	for _, tc := range []struct {
		name, path, content, variable string
		wantDataDir, wantKeyFile      string
	}{
		{"a folder", "/srv/node1/scribe.toml", portable + keyFile, "", "/srv/node1/scribe-data", "/srv/node1/signing.key"},
		{"the package", "/etc/scribe/scribe.toml", portable + keyFile, "", "/var/lib/scribe", "/etc/scribe/signing.key"},
		{"a chosen data directory", "/etc/scribe/scribe.toml", portable + "node.data_dir = '/mnt/ledger'", "", "/mnt/ledger", ""},
		{"a relative data directory", "/srv/node1/scribe.toml", portable + "node.data_dir = '../data'", "", "/srv/data", ""},
		{"a variable", "/srv/node1/scribe.toml", portable + keyFile, "SCRIBE_SIGNING_KEY_FILE=mine.key", "/srv/node1/scribe-data", "mine.key"},
		{"not portable", "/etc/scribe/scribe.toml", keyFile, "", "./scribe-data", "signing.key"},
	} {
		c, err := loadAt(tc.path, tc.content, tc.variable)
		if err != nil || c.Node.DataDir != tc.wantDataDir || c.Signing.KeyFile != tc.wantKeyFile {
			t.Errorf("%s: data directory %q, key file %q, error %v", tc.name, c.Node.DataDir, c.Signing.KeyFile, err)
		}
	}
}

func TestPortableNeedsAFile(t *testing.T) {
	_, err := Load(nil, []string{"SCRIBE_NODE_PORTABLE=true"}, ReadFile)
	if err == nil || !strings.Contains(err.Error(), "has no effect without a configuration file") {
		t.Errorf("got %v", err)
	}
}

func TestFormatLoadsAgain(t *testing.T) {
	want := Default()
	want.Node.Region = "eu-west"
	want.Log.File = "/var/log/a \"quoted\" name\\"
	want.Tier.Backend = "s3"
	want.Tier.S3.Bucket = "archive"
	want.Tier.S3.PathStyle = true
	want.Tier.Policy.Pins = []string{"a/", "b/"}
	want.Tier.Uploads = 7

	text := string(want.Format("node.id"))
	got, err := loadAt("scribe.toml", text)
	if err != nil || got.String() != want.String() || got.Node.AnyID {
		t.Errorf("this file loads as other settings (%v):\n%s", err, text)
	}
	if settings := strings.Count(text, " = "); settings != 8 {
		t.Errorf("the file has %d settings, want the 7 changed ones and the ID:\n%s", settings, text)
	}
}
