package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

const pagePath = "../../../docs/reference/configuration.md"

// TestConfigurationPage checks that docs/reference/configuration.md matches the field table.
// UPDATE_DOCS=1 regenerates the page.
func TestConfigurationPage(t *testing.T) {
	want := renderPage()
	if os.Getenv("UPDATE_DOCS") != "" {
		if err := os.WriteFile(pagePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Fatal("docs/reference/configuration.md differs from the field table; run UPDATE_DOCS=1 go test " +
			"./internal/server/config")
	}
}

func renderPage() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(pageHead, "'", "`"))
	c := Default()
	section := ""
	helpByKey := map[string]string{}
	for _, f := range schemaFields(&c) {
		if s := strings.TrimSuffix(f.key, "."+lastPart(f.key)); s != section {
			section = s
			fmt.Fprintf(&b, "\n## [%s]\n\n| key | flag, variables | default | must be | meaning |\n|---|---|---|---|---|\n", s)
		}
		var names []string
		if f.flag != "" {
			names = append(names, "`--"+f.flag+"`")
		}
		if f.short != "" {
			names = append(names, "`"+f.short+"`")
		}
		names = append(names, "`"+f.envName()+"`")
		text := "`" + f.to.formatText() + "`"
		if text == "``" {
			text = "empty"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", lastPart(f.key), strings.Join(names, "<br>"), text,
			typeNames.Replace(f.to.describeValid()), describeOnce(f.key, f.help, helpByKey))
		helpByKey[f.key] = f.help
	}
	return b.String()
}

// typeNames replaces the syntax that an error message spells out with the name of its type, which
// the head of the page explains once.
var typeNames = strings.NewReplacer(
	`a number of bytes or a size such as "64MiB", at least 0`, "a size",
	`a number of bytes or a size such as "64MiB", at least`, "a size of at least",
	`a number of bytes or a size such as "64MiB",`, "a size",
	`a duration such as "1m30s", from 0s to 876000h`, "a duration",
	`a duration such as "1m30s",`, "a duration",
	"a whole number", "an integer",
	"true or false", "a boolean",
	"the path of a PEM file", "a PEM file",
	"the path of a file", "a file",
	"the path of a directory", "a directory",
)

// describeOnce returns help, or a link to [tier.s3] if key is in [erasure.s3] and has the same help.
func describeOnce(key, help string, helpByKey map[string]string) string {
	name, isKeyStore := strings.CutPrefix(key, "erasure.s3.")
	if isKeyStore && helpByKey["tier.s3."+name] == help {
		return "as in [`tier.s3`](#tiers3)"
	}
	return help
}

// pageHead uses apostrophes in place of backquotes.
const pageHead = `# Configuration

A node reads its settings from flags, environment variables and a TOML file ('--config FILE' or 'SCRIBE_CONFIG').
Flags override the environment, which overrides the file, which overrides the defaults.

- Every key has a variable: 'SCRIBE_', the section and the key, in upper case and joined by underscores. Some also have a
  short alias; setting both to different values is an error. An empty variable is treated as unset.
- An unknown key, variable or flag, or an invalid value, makes the node exit with status 2 and a one-line error that
  names the source, the key and the expected value:
  'scribe.toml:5: limits.max_keybytes: unknown key; the closest match is limits.max_key_bytes'.
- So does a [setting that would have no effect](#settings-that-need-others), and an
  [unprotected port](security.md#unprotected-ports) beyond loopback.
- 'scribe-node --check-config' validates the settings and the files and paths they refer to. It does not start the node,
  open ports or contact other machines.
- 'scribe-node config print' prints every value and its origin as TOML. Secrets are never printed.
- A node ignores the variables of the 'scribe' command: 'SCRIBE_ENDPOINT', 'SCRIBE_CA_FILE', 'SCRIBE_CERT_FILE',
  'SCRIBE_KEY_FILE', 'SCRIBE_KEY', 'SCRIBE_KEY_FROM', 'SCRIBE_CONTEXT', 'SCRIBE_PREFER_REGIONS' and
  'SCRIBE_DETAILED_EXIT_CODES'. It also ignores the variables that Kubernetes or a Docker link generates for a service
  named 'scribe' or 'scribe-…', such as 'SCRIBE_PORT=tcp://…' and 'SCRIBE_SERVICE_HOST'.
- With less than 2 GiB of memory, [some defaults are smaller](../operations/sizing.md#memory) than shown below.

<!-- test:scribe -->
'''console
SCRIBE_STORAGE_SEAL_AGE="1h 30m" .bin/scribe-node config print --log-level DEBUG | grep -v "# default"
'''

The file is UTF-8, or UTF-16 with a byte-order mark. No-break spaces and zero-width characters, as pasted from a web page, are ignored outside quotes. Variables and flags accept the same values as the file, without quotes.

| type | syntax |
|---|---|
| size | '4096' (bytes), '"64MiB"', '"64M"', '"1.5G"'. K, M, G, T and KiB, MiB, GiB, TiB are powers of 1,024; KB, MB, GB, TB are powers of 1,000 |
| duration | '"500ms"', '"5min"', '"1h 30m"', '"1d"', '"2 weeks"', '0', up to 876000h. A bare '300' is seconds. The durations in '[raft]', 'replace_after', 'scrub_interval', 'object_lock_retention' and 'delete_after' require a unit |
| choice | case-insensitive: '"INFO"', '"S3"' |
| boolean | 'true' or 'false'; in variables also '1', '0', 'yes', 'no', 'on', 'off' |
| list | '["a", "b"]' or '"a,b"' |
| file, directory | a leading '~/' expands to the home directory. If the path already exists under a directory literally named '~', it is not expanded |
| 'tier.s3.prefix' | with or without surrounding slashes |

[scribe.example.toml](scribe.example.toml) lists every key with its default.

A file beyond one of these limits is rejected before it is parsed, with exit status 2:

| limit | value |
|---|---|
| File size | 1 MiB |
| Depth: dotted parts of a key or table name, and levels of nested arrays and inline tables | 8 each |
| Length of a key or table name | 256 bytes |
| Keys, tables and arrays together | 1,000 |
| Items in all lists, counted by their commas | 50,000 |

## Settings that need others

A node does not start if a setting names a place, a protection or a limit that it would not use. A setting at its
default is always accepted, and so is one that only tunes a feature that is off, such as 'witness.timeout'.

| setting | needs |
|---|---|
| 'tier.s3.bucket', 'prefix', 'object_lock', 'sse', 'storage_class' | 'tier.backend = "s3"' |
| 'tier.s3.object_lock_mode', 'object_lock_retention' | 'tier.s3.object_lock' |
| 'tier.dir', 'erasure.dir' | The backend 'dir' |
| 'tier.policy.max_local_bytes' | A cold tier, which a cluster member has only with 'tier.dir' or 'tier.s3' |
| 'erasure.s3.bucket', 'prefix', 'sse' | 'erasure.backend = "s3"' |
| 'erasure.master_key_probe' | A master key |
| 'cluster.tls_cert_file', 'tls_key_file', 'tls_server_name' | Member certificates, and a value for 'cluster.tls' |
| 'cluster.tls_ca_file' | Member certificates, 'cluster.join' or 'tls.cert_file' |
| 'tls.min_version' | 'tls.cert_file' |
| 'discovery.port' | Broadcast or multicast |
| 'cluster.learner', 'archive.restore_keys_from', 'signing.last_checkpoint' | A ledger that exists already, or that the node joins or restores |
`
