package config

import (
	"fmt"
	"log/slog"
)

// Secret is a string that is redacted in every output format.
type Secret string

const redacted = "[redacted]"

// Reveal returns the secret. Call it only where the secret is used.
func (s Secret) Reveal() string { return string(s) }

// String returns a placeholder, or "" if the secret is empty.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return redacted
}

// Format prints the placeholder for every verb, including %#v and %x.
func (s Secret) Format(f fmt.State, verb rune) { fmt.Fprint(f, s.String()) }

// LogValue returns the placeholder.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText returns the placeholder, so that JSON and TOML encoders do not expose the secret.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

type secretValue struct{ p *Secret }

func (v secretValue) setText(s string) bool {
	*v.p = Secret(s)
	return true
}
func (v secretValue) formatText() string     { return v.p.String() }
func (v secretValue) describeValid() string  { return "a string" }
func (v secretValue) acceptsType(t any) bool { return isString(t) }
