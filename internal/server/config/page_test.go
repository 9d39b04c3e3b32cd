package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

const pagePath = "../../../docs/reference/configuration.md"

// TestConfigurationPage holds docs/reference/configuration.md to the field table. UPDATE_DOCS=1 writes the page anew.
func TestConfigurationPage(t *testing.T) {
	want := page()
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
		t.Fatal("docs/reference/configuration.md differs from the field table; run UPDATE_DOCS=1 go test ./config")
	}
}

func page() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(pageHead, "'", "`"))
	c := Default()
	section := ""
	for _, f := range fields(&c) {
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
		names = append(names, "`"+f.env()+"`")
		text := "`" + f.to.text() + "`"
		if text == "``" {
			text = "empty"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", lastPart(f.key), strings.Join(names, "<br>"), text,
			f.to.want(), f.help)
	}
	return b.String()
}

// pageHead has apostrophes for backquotes.
const pageHead = `# Configuration

A node takes its settings from flags, the environment, a TOML file ('--config FILE' or 'SCRIBE_CONFIG') and defaults.
Flags beat the environment, the environment beats the file, the file beats the defaults.

- Every key has a variable: 'SCRIBE_', the section and the key in capitals, joined by underscores. Some have a short
  form beside it; both set to different values is an error. A variable that is set to nothing counts as not set.
- An unknown key, variable or flag, or a value that cannot work, stops the start with exit status 2 and one line that
  names the source, the key and what would be right:
  'scribe.toml:5: limits.max_keybytes: there is no such key; the nearest is limits.max_key_bytes'.
- 'scribe-node --check-config' checks all of it, and the files and paths that it names, without starting. It tries no port and
  no other machine. 'scribe-node config print' shows every value and where it
  comes from, as TOML. Secrets are never printed.
- 'SCRIBE_ENDPOINT', 'SCRIBE_CA_FILE', 'SCRIBE_CERT_FILE', 'SCRIBE_KEY_FILE', 'SCRIBE_KEY', 'SCRIBE_KEY_FROM', 'SCRIBE_CONTEXT',
  'SCRIBE_PREFER_REGIONS' and 'SCRIBE_DETAILED_EXIT_CODES' belong to the 'scribe' command; a node leaves them alone. So it does with what Kubernetes or a
  Docker link makes of a service named 'scribe' or 'scribe-…': 'SCRIBE_PORT=tcp://…', 'SCRIBE_SERVICE_HOST' and their kin.
- With less than 2 GiB of memory, [some defaults are smaller](../operations/sizing.md#memory) than the tables below say.

<!-- test:scribe -->
'''console
SCRIBE_STORAGE_SEAL_AGE="1h 30m" .bin/scribe-node config print --log-level DEBUG | grep -v "# default"
'''

The file is UTF-8, or UTF-16 with a byte-order mark. Variables and flags take the same texts as the file, without quotes.

| kind of value | how it is written |
|---|---|
| size | '4096' (bytes), '"64MiB"', '"64M"', '"1.5G"'. K, M, G, T and KiB, MiB, GiB, TiB are powers of 1,024; KB, MB, GB, TB of 1,000 |
| duration | '"500ms"', '"5min"', '"1h 30m"', '"1d"', '"2 weeks"', '0'. A bare '300' is seconds. The keys of '[raft]', 'scrub_interval', 'object_lock_retention' and 'delete_after' ask for a unit |
| one of some words | in any case: '"INFO"', '"S3"' |
| switch | 'true' or 'false'; in variables also '1', '0', 'yes', 'no', 'on', 'off' |
| list | '["a", "b"]' or '"a,b"' |
| path | '~/' is the home directory, unless the path exists below a folder that is named '~' |
| 'tier.s3.prefix' | with or without slashes around it |

[scribe.example.toml](scribe.example.toml) has every key at its default.
`
