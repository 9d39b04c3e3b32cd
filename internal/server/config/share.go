package config

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// secretText returns the value of a field that must not leave the machine, or "" for other fields.
func (f *field) secretText() string {
	if v, ok := f.to.(secretValue); ok {
		return v.p.Reveal()
	}
	if f.private {
		return f.to.formatText()
	}
	return ""
}

// Secrets returns the strings to redact from output that leaves the machine: all secret settings,
// each cluster secret and master key, and the AWS credentials in environ.
func (c Config) Secrets(environ []string, readFile func(name string) ([]byte, error)) (secrets []string) {
	members := c.Cluster.Secret.Reveal()
	if c.Cluster.SecretFile != "" {
		b, _ := readFile(c.Cluster.SecretFile) // errors are reported where the file is used
		members = plaintext.Decode(b)
	}
	if c.Erasure.MasterKeyFile != "" {
		b, _ := readFile(c.Erasure.MasterKeyFile)
		members += "\n" + plaintext.Decode(b)
	}
	for line := range strings.Lines(members) {
		secrets = append(secrets, strings.TrimSpace(line))
	}
	for _, f := range schemaFields(&c) {
		if s := f.secretText(); s != "" {
			secrets = append(secrets, s)
		}
	}
	for _, item := range environ {
		switch name, value, _ := strings.Cut(item, "="); name {
		case "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN":
			secrets = append(secrets, value)
		}
	}
	return secrets
}

// Shareable returns every setting as a line of TOML, with secret and private values redacted.
func (c Config) Shareable() string {
	var b strings.Builder
	for _, f := range schemaFields(&c) {
		text := f.to.formatText()
		if f.secretText() != "" {
			text = redacted
		}
		if f.to.acceptsType("") {
			text = quoteTOML(text)
		}
		fmt.Fprintf(&b, "%s = %s\n", f.key, text)
	}
	return b.String()
}
