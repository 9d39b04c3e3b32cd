package config

import (
	"fmt"
	"strings"
)

// usageWidth is the number of columns that a line of --help may have, unless it is an example.
const usageWidth = 100

const usageIntro = `scribe-node runs a Scribe Ledger node. With --read-only, it serves reads from a ledger's bucket.

Usage:
  scribe-node [flags]
  scribe-node config print [flags]      print every setting and its origin, with secrets redacted
  scribe-node health [flags]            check the node running with these settings: exit 0 if it is
                                        serving, otherwise 1
  scribe-node health ready [flags]      like health, but also exit 1 once the node is shutting down
  scribe-node health live [flags]       exit 0 if the node responds at all
  scribe-node health stoppable [flags]  wait until the node can stop without costing the quorum

General Flags:
  --config FILE                 ` + configEnv + `
        TOML file to read
  --check-config                validate the configuration and exit
  --version                     print the version and exit
  --help                        print this help and exit
`

const usageEnd = `
Flags override the environment, which overrides the file, which overrides the defaults. Every key
in the file also has a variable: limits.max_value_bytes is SCRIBE_LIMITS_MAX_VALUE_BYTES.
docs/reference/configuration.md lists them all.

Examples:
  scribe-node
  scribe-node --data-dir /var/lib/scribe --listen 0.0.0.0:8001 --admin-key-file admin-access.key
  scribe-node --config /etc/scribe.toml --check-config
  scribe-node config print --config /etc/scribe.toml
  scribe-node health --config /etc/scribe.toml
  scribe-node --tls-cert-file certs/node1.pem --tls-key-file certs/node1-key.pem
  SCRIBE_CLUSTER_SECRET_FILE=ledger-secret scribe-node --node-id 1 --initial-cluster 1=10.0.0.1:9001,2=10.0.0.2:9001,3=10.0.0.3:9001
  SCRIBE_LOG_LEVEL=debug scribe-node --join 10.0.0.1:8001 --node-id 4
  SCRIBE_TIER_BACKEND=s3 SCRIBE_TIER_S3_BUCKET=archive scribe-node
  scribe-node --data-dir /var/lib/scribe --restore-from s3://archive/ledger
  scribe-node --read-only --bucket s3://archive/ledger

Exit status: 0 after a clean stop, 1 if the node cannot start or fails, 2 for an invalid
configuration.
`

// flagGroups lists the flag of every setting that has one, by task.
var flagGroups = []struct{ title, names string }{
	{"Node", "data-dir listen raft-listen node-id region log-level"},
	{"Cluster", "bootstrap join join-key-file initial-cluster initial-absent"},
	{"Discovery", "seeds expect cluster-name"},
	{"Access", "admin-key-file tls-cert-file tls-key-file tls-client-ca-file allow-unprotected"},
	{"Signing", "signing-key-file signing-origin last-checkpoint"},
	{"Erasure", "master-key-file master-key-command"},
	{"Archive", "restore-from restore-fetch read-only bucket"},
}

// Usage returns the text of --help. The man page and the completions are made from this text, by
// internal/tools/dist.
func Usage() string {
	c := Default()
	byFlag := make(map[string]field)
	for _, f := range schemaFields(&c) {
		byFlag[f.flag] = f
	}

	var b strings.Builder
	b.WriteString(usageIntro)
	for _, group := range flagGroups {
		fmt.Fprintf(&b, "\n%s Flags:\n", group.title)
		for name := range strings.FieldsSeq(group.names) {
			f := byFlag[name]
			b.WriteString(describeFlag(&f))
		}
	}
	b.WriteString(usageEnd)
	return b.String()
}

// describeFlag returns a line with the flag and the variable of f, and its description below.
func describeFlag(f *field) string {
	env := f.short
	if env == "" {
		env = f.envName()
	}

	words := strings.Fields(f.help)
	if text := f.to.formatText(); text != "" && text != "false" {
		words = append(words, "(default "+text+")")
	}
	return fmt.Sprintf("  %-29s %s\n%s", "--"+f.flag+flagPlaceholder(f), env, wrapDescription(words))
}

// wrapDescription joins words into indented lines of at most usageWidth columns.
func wrapDescription(words []string) string {
	const indent = "        "
	var full strings.Builder
	line := indent + words[0]
	for _, word := range words[1:] {
		if len(line)+1+len(word) > usageWidth {
			full.WriteString(line + "\n")
			line = indent + word
		} else {
			line += " " + word
		}
	}
	return full.String() + line + "\n"
}

func flagPlaceholder(f *field) string {
	switch f.to.(type) {
	case boolValue:
		return ""
	case idValue, countValue:
		return " N"
	case addrValue, joinValue:
		return " ADDR"
	case peersValue, seedsValue:
		return " LIST"
	case bucketValue:
		return " URL"
	case commandValue:
		return " COMMAND"
	case choiceValue:
		return " LEVEL"
	}
	text, _ := f.to.(textValue)
	switch {
	case strings.HasSuffix(f.key, "dir"):
		return " DIR"
	case text.isPath:
		return " FILE"
	}
	return " TEXT"
}
