package config

import (
	"fmt"
	"strings"
)

// secret returns the value of a field that must not leave the machine; empty for other fields.
func (f *field) secret() string {
	if v, ok := f.to.(secretValue); ok {
		return v.p.Reveal()
	}
	if f.private {
		return f.to.text()
	}
	return ""
}

// Secrets returns what is to be taken out of texts that leave the machine: the values of all secret settings, each of the members'
// secrets, and the credentials that the AWS SDK finds in environ.
func (c Config) Secrets(environ []string, readFile func(name string) ([]byte, error)) (secrets []string) {
	members := c.Cluster.Secret.Reveal()
	if c.Cluster.SecretFile != "" {
		b, _ := readFile(c.Cluster.SecretFile) // whoever needs the file reports what is wrong with it
		members = string(b)
	}
	for line := range strings.Lines(members) {
		secrets = append(secrets, strings.TrimSpace(line))
	}
	for _, f := range fields(&c) {
		if s := f.secret(); s != "" {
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

// Shareable is every setting as a line of TOML, with a placeholder for each of the Secrets.
func (c Config) Shareable() string {
	var b strings.Builder
	for _, f := range fields(&c) {
		text := f.to.text()
		if f.secret() != "" {
			text = redacted
		}
		if f.to.accepts("") {
			text = quote(text)
		}
		fmt.Fprintf(&b, "%s = %s\n", f.key, text)
	}
	return b.String()
}
