package config

import (
	"fmt"
	"strings"
)

const configFlag = "config"

// parseFlags parses --name value, --name=value, and a bare --name for booleans. If a flag is
// repeated, the last value wins. It sets the Mode and returns the other values, which are applied
// last because they take precedence.
func (l *loader) parseFlags(args []string) (map[string]string, error) {
	set := make(map[string]string)
	health := Run
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "config" && len(args) > 0 && args[0] == "print" {
			l.c.Mode, args = max(l.c.Mode, PrintConfig), args[1:]
			continue
		}
		if mode, ok := healthMode(arg, health); ok {
			l.c.Mode, health = max(l.c.Mode, mode), mode
			continue
		}
		dashed, text, hasText := strings.Cut(arg, "=")
		name := strings.TrimPrefix(strings.TrimPrefix(dashed, "-"), "-")
		if !strings.HasPrefix(arg, "-") || name == "" {
			return nil, &Error{Source: "command line", Key: arg, Problem: "unexpected argument; expected flags, config print, or health [ready|live|stoppable]; see --help"}
		}
		if mode, ok := modeOf(name); ok {
			if hasText {
				return nil, &Error{Source: "command line", Key: "--" + name, Problem: "takes no value"}
			}
			if l.c.Mode < mode {
				l.c.Mode = mode
			}
			continue
		}
		f := l.byFlag(name)
		switch {
		case name == "key":
			return nil, &Error{Source: "command line", Key: "--key",
				Problem: "unknown flag; pass an access key in a file, with --admin-key-file or --join-key-file"}
		case f == nil && name != configFlag:
			return nil, &Error{Source: "command line", Key: "--" + name,
				Problem: "unknown flag; the closest match is --" + closestMatch(name, l.flagNames())}
		case hasText:
		case f != nil && isBoolFlag(f):
			text = "true"
		case len(args) == 0 || strings.HasPrefix(args[0], "--"):
			return nil, &Error{Source: "command line", Key: "--" + name, Problem: "needs a value: " + l.expectedValue(f)}
		default:
			text, args = args[0], args[1:]
		}
		if f == nil && text == "" {
			return nil, &Error{Source: "command line", Key: "--" + name, Problem: "needs a value: " + l.expectedValue(f)}
		}
		set[name] = text
	}
	return set, nil
}

// healthMode parses one word of "health [ready|live|stoppable]", given the mode selected by the
// preceding words.
func healthMode(word string, before Mode) (Mode, bool) {
	switch word {
	case "health":
		return AskHealth, before == Run
	case "ready":
		return AskReady, before == AskHealth
	case "live":
		return AskLive, before == AskHealth
	case "stoppable":
		return AwaitStoppable, before == AskHealth
	}
	return Run, false
}

// IsProbe reports whether the mode queries a running node.
func (m Mode) IsProbe() bool { return m >= AskHealth && m <= AwaitStoppable }

func modeOf(name string) (Mode, bool) {
	switch name {
	case "help", "h":
		return ShowHelp, true
	case "version":
		return ShowVersion, true
	case "check-config":
		return CheckConfig, true
	}
	return Run, false
}

func (l *loader) expectedValue(f *field) string {
	if f == nil {
		return "the path of a TOML file"
	}
	return f.to.describeValid()
}

func (l *loader) byFlag(name string) *field {
	for i := range l.fields {
		if l.fields[i].flag == name {
			return &l.fields[i]
		}
	}
	return nil
}

func isBoolFlag(f *field) bool {
	_, ok := f.to.(boolValue)
	return ok
}

func (l *loader) flagNames() []string {
	names := []string{configFlag, "help", "version", "check-config"}
	for i := range l.fields {
		if l.fields[i].flag != "" {
			names = append(names, l.fields[i].flag)
		}
	}
	return names
}

func (l *loader) applyFlags(set map[string]string) error {
	for i := range l.fields {
		f := &l.fields[i]
		text, ok := set[f.flag]
		if !ok {
			continue
		}
		if err := l.set(f, text, origin{"command line", "--" + f.flag}); err != nil {
			return err
		}
	}
	return nil
}

// Usage returns the text of --help.
func Usage() string {
	var b strings.Builder
	b.WriteString(`scribe-node runs a Scribe Ledger node. With --read-only, it serves reads from a ledger's bucket.

Usage:
  scribe-node [flags]
  scribe-node config print [flags]    print every setting and its origin, with secrets redacted
  scribe-node health [flags]          check the node running with these settings: exit 0 if it is serving, otherwise 1
  scribe-node health ready [flags]    like health, but also exit 1 once the node is shutting down
  scribe-node health live [flags]     exit 0 if the node responds at all
  scribe-node health stoppable [flags]
                                      wait until the node can stop without costing the quorum

Flags:
`)
	c := Default()
	row := func(flag, env, help string) { fmt.Fprintf(&b, "  %-28s %-28s %s\n", flag, env, help) }
	row("--config FILE", configEnv, "TOML file to read")
	for _, f := range schemaFields(&c) {
		if f.flag == "" {
			continue
		}
		help := f.help
		if text := f.to.formatText(); text != "" && text != "false" {
			help += " (default " + text + ")"
		}
		env := f.short
		if env == "" {
			env = f.envName()
		}
		row("--"+f.flag+flagPlaceholder(&f), env, help)
	}
	row("--check-config", "", "validate the configuration and exit")
	row("--version", "", "print the version and exit")
	row("--help", "", "print this help and exit")
	b.WriteString(`
Flags override the environment, which overrides the file, which overrides the defaults. Every key in the file also has
a variable: limits.max_value_bytes is SCRIBE_LIMITS_MAX_VALUE_BYTES. docs/reference/configuration.md lists them all.

Examples:
  scribe-node
  scribe-node --data-dir /var/lib/scribe --listen 0.0.0.0:8001
  scribe-node --config /etc/scribe.toml --check-config
  scribe-node config print --config /etc/scribe.toml
  scribe-node health --config /etc/scribe.toml
  scribe-node --listen 10.0.0.1:8001 --tls-cert-file certs/node1.pem --tls-key-file certs/node1-key.pem
  scribe-node --node-id 1 --initial-cluster 1=10.0.0.1:9001,2=10.0.0.2:9001,3=10.0.0.3:9001
  SCRIBE_LOG_LEVEL=debug scribe-node --join 10.0.0.1:8001 --node-id 4
  SCRIBE_TIER_BACKEND=s3 SCRIBE_TIER_S3_BUCKET=archive scribe-node
  scribe-node --data-dir /var/lib/scribe --restore-from s3://archive/ledger
  scribe-node --read-only --bucket s3://archive/ledger

Exit status: 0 after a clean stop, 1 if the node cannot start or fails, 2 for an invalid configuration.
`)
	return b.String()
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
