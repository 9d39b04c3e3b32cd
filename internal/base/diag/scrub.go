package diag

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/vfs"
)

const redacted = "[redacted]"

// Secrets recognized by their format: signing keys, TLS keys and passwords in URLs.
var (
	privateKey = regexp.MustCompile(`PRIVATE\+KEY\+[^\s"\\]+|-----BEGIN [A-Z ]*PRIVATE KEY-----[^-"]*`)
	urlUser    = regexp.MustCompile(`://[^/\s"]+@`)
)

const maxSecretFileBytes = 64 << 10

// ReadSecrets reads a file of secrets. It does not open files of size zero, such as pipes and
// devices.
func ReadSecrets(name string) ([]byte, error) {
	fsys := vfs.NewOS()
	if info, err := fsys.Stat(name); err != nil || info.Size == 0 {
		return nil, err
	}
	return vfs.ReadFile(fsys, name, maxSecretFileBytes)
}

// Scrubber removes secrets from text.
type Scrubber struct{ known *strings.Replacer }

// NewScrubber returns a Scrubber for the given secrets, in plain, quoted or URL-escaped form, and
// for all secrets recognized by their format.
func NewScrubber(secrets []string) Scrubber {
	var forms, pairs []string
	for _, s := range secrets {
		if s = strings.TrimSpace(s); s != "" {
			quoted := strconv.Quote(s)
			forms = append(forms, s, quoted[1:len(quoted)-1], url.QueryEscape(s))
		}
	}
	// longest first: one may be a prefix of another
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) })
	for _, form := range forms {
		pairs = append(pairs, form, redacted)
	}
	return Scrubber{strings.NewReplacer(pairs...)}
}

// Scrub returns text with each secret replaced by a placeholder.
func (s Scrubber) Scrub(text string) string {
	text = access.Redact(s.known.Replace(text))
	if strings.Contains(text, "PRIVATE") {
		text = privateKey.ReplaceAllLiteralString(text, redacted)
	}
	if strings.Contains(text, "@") {
		text = urlUser.ReplaceAllLiteralString(text, "://"+redacted+"@")
	}
	return text
}
