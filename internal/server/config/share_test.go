package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestSecretsAreMarked fails for a new setting that is named like a secret and is not marked as
// one.
func TestSecretsAreMarked(t *testing.T) {
	c := Default()
	named := regexp.MustCompile(`(secrets?|password|passphrase|token|credentials?|key|key_id)$`)
	for _, f := range schemaFields(&c) {
		if _, isSwitch := f.to.(boolValue); isSwitch {
			continue
		}
		if _, marked := f.to.(secretValue); !marked && (!named.MatchString(f.key) || strings.Contains(f.key, "kms_key")) {
			continue
		}
		injected := "planted in " + f.key
		if !f.to.setText(injected) || !slices.Contains(c.Secrets(nil, nil), injected) || strings.Contains(c.Shareable(), injected) {
			t.Errorf("%s would be in the file of scribe debug; make it a secretValue", f.key)
		}
	}
	if got := Default().Secrets([]string{"AWS_SESSION_TOKEN=t", "AWS_REGION=r"}, nil); !slices.Equal(got, []string{"t"}) {
		t.Errorf("of the environment: %q", got)
	}
}
