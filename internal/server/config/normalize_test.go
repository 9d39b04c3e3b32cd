package config

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestValuesAreNormalized(t *testing.T) {
	const windows = "\ufeff[node]\r\ndata_dir = 'bücher'\r\n"
	for _, c := range [][2]string{
		{windows, "node.data_dir = bücher"},
		{inUTF16(binary.LittleEndian, windows), "node.data_dir = bücher"},
		{inUTF16(binary.BigEndian, windows), "node.data_dir = bücher"},
		{`log.level = "DEBUG"`, "log.level = debug"},
		{`log.level = "Warning"`, "log.level = warn"},
		{`tier = {backend = "S3", s3.bucket = "b"}`, "tier.backend = s3"},
		{`tier.s3.sse = "aes256"`, "tier.s3.sse = AES256"},
		{`tier.s3.prefix = "a/b/"`, "tier.s3.prefix = a/b"},
		{`storage.seal_age = "7min"`, "storage.seal_age = 7m"},
		{`storage.seal_age = "1d"`, "storage.seal_age = 24h"},
		{`storage.seal_age = "1h 30m"`, "storage.seal_age = 1h30m"},
		{`storage.seal_age = "1.5 Days"`, "storage.seal_age = 36h"},
		{`storage.seal_age = 0`, "storage.seal_age = 0s"},
		{`http.idle_timeout = 300`, "http.idle_timeout = 5m"},
		{`storage.seal_bytes = "48M"`, "storage.seal_bytes = 48MiB"},
		{`storage.seal_bytes = "1.5 Gi"`, "storage.seal_bytes = 1536MiB"},
		{`cluster = {initial = ["1=a:1", "2=b:1", "3=c:1"], initial_absent = [3]}`, "cluster.initial_absent = 3"},
		{`node.data_dir = "~/ledger"`, "node.data_dir = /home/ann/ledger"},
		{`archive.restore_from = "dir:~/cold"`, "tier.dir = /home/ann/cold"},
		{`tier.s3.prefix = "~/a"`, "tier.s3.prefix = ~/a"},
	} {
		environ := []string{"HOME=/home/ann"}
		if strings.HasPrefix(c[0], "tier.s3.") {
			environ = append(environ, "SCRIBE_TIER_BACKEND=s3", "SCRIBE_TIER_S3_BUCKET=archive")
		}
		got, err := Load([]string{"--config", "s.toml"}, environ, fileOf(c[0]))
		if err != nil || !strings.Contains(got.String(), c[1]+"\n") {
			t.Errorf("%q does not give %s: %v", c[0], c[1], err)
		}
	}
}

func TestMessagesGiveTheCause(t *testing.T) {
	for _, c := range [][2]string{
		{`node.id = "1"`, "without quotes: id = 1"},
		{`cluster.bootstrap = "yes"`, "without quotes: bootstrap = true"},
		{`node.id = 1.0`, "without a decimal point or an exponent"},
		{`tier.s3.bucket = 2026`, "in quotes"},
		{`network.listen_addr = ["a:1"]`, "not an array"},
		{`raft.heartbeat = 30`, `30 needs a unit, such as "30ms"`},
		{`tier.s3.object_lock_retention = 365`, `365 needs a unit, such as "365d"`},
		{`http.request_timeout = 5000`, `invalid value "5000s"`},
		{`storage.seal_age = "1M"`, "it must be a duration"},
		{`storage.seal_age = "1h 30"`, "it must be a duration"},
		{`storage.seal_age = "15000w 15000w 15000w"`, "it must be a duration"},
		{`storage.seal_age = 5min`, "must be in quotes"},
		{`log.level = “info”`, "straight"},
		{`log.compress = True`, "lower case"},
		{`node.data_dir = "C:\data"`, "single quotes"},
		{`node.data_dir = "~/a"`, "HOME is not set"},
		{inUTF16(binary.LittleEndian, "node.id = 1"), "save it as UTF-8"},
		{"# b\xfccher", "save it as UTF-8"},
	} {
		if _, err := Load([]string{"--config", "s.toml"}, nil, fileOf(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%q: %v, want %q", c[0], err, c[1])
		}
	}
}

func TestDirectoryNamedTildeIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/old", 0o700); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{"~/old": "./~/old", "~/new": "/home/ann/new"} {
		if c, err := Load([]string{"--data-dir", dir}, []string{"HOME=/home/ann"}, os.ReadFile); err != nil || c.Node.DataDir != want {
			t.Errorf("%s is %s, want %s: %v", dir, c.Node.DataDir, want, err)
		}
	}
}

func TestPrint(t *testing.T) {
	c := mustLoad(t, strings.Fields("--config s.toml config print --initial-cluster 1=a:1"),
		[]string{"SCRIBE_TIER_S3_SECRET_ACCESS_KEY=hunter2"}, "[tier.s3]\naccess_key_id = 'id'")
	for _, want := range []Setting{
		{"node.id", "1", "default"},
		{"cluster.initial", `"1=a:1"`, "command line --initial-cluster"},
		{"network.raft_addr", `"a:1"`, "derived from other settings"},
		{"tier.s3.access_key_id", `"id"`, "s.toml:2"},
		{"tier.s3.secret_access_key", `"[redacted]"`, "environment SCRIBE_TIER_S3_SECRET_ACCESS_KEY"},
	} {
		if !slices.Contains(c.Settings, want) {
			t.Errorf("missing %v", want)
		}
	}
	var printed strings.Builder
	for _, s := range c.Settings {
		fmt.Fprintln(&printed, s)
	}
	if back := mustLoad(t, []string{"--config", "s.toml"}, nil, printed.String()); back.String() != c.String() {
		t.Errorf("what is printed reads back as\n%v", back)
	}
}
