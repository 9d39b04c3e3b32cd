package witness

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
)

func TestInvalidAuditorKeys(t *testing.T) {
	auditor, err := NewAuditor("a", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secret := auditor.Secret()
	generate := func(name string) error {
		_, err := NewAuditor(name, rand.Reader)
		return err
	}
	parsePublic := func(text string) error {
		_, err := cosig.ParseAuditorKey(text)
		return err
	}
	parsePrivate := func(text string) error {
		_, err := ParseAuditor(text)
		return err
	}

	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"empty name":               {generate(""), "an auditor's name"},
		"name with a plus sign":    {generate("a+b"), "an auditor's name"},
		"private key as public":    {parsePublic(secret), "got a private key"},
		"witness's key as public":  {parsePublic(newWitnesses(t, 1)[0].verifier()), "not an auditor key"},
		"public key as private":    {parsePrivate(auditor.Verifier()), "not an auditor's private key"},
		"private key is truncated": {parsePrivate(secret[:len(secret)-4]), "not an auditor's private key"},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", name, c.err, c.want)
		}
	}
}
