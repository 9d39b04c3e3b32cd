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

// Secrets that show by their form: private keys of the ledger and of certificates, and passwords in URLs.
var (
	privateKey = regexp.MustCompile(`PRIVATE\+KEY\+[^\s"\\]+|-----BEGIN [A-Z ]*PRIVATE KEY-----[^-"]*`)
	urlUser    = regexp.MustCompile(`://[^/\s"]+@`)
)

const maxSecretFileBytes = 64 << 10

// ReadSecrets reads a file of secrets. A pipe or a device has no size, and is not opened.
func ReadSecrets(name string) ([]byte, error) {
	fsys := vfs.NewOS()
	if info, err := fsys.Stat(name); err != nil || info.Size == 0 {
		return nil, err
	}
	return vfs.ReadFile(fsys, name, maxSecretFileBytes)
}

// Scrubber takes secrets out of texts.
type Scrubber struct{ known *strings.Replacer }

// NewScrubber returns one for these secrets, as they are, quoted or in a URL, and for all that show by their form.
func NewScrubber(secrets []string) Scrubber {
	var forms, pairs []string
	for _, s := range secrets {
		if s = strings.TrimSpace(s); s != "" {
			quoted := strconv.Quote(s)
			forms = append(forms, s, quoted[1:len(quoted)-1], url.QueryEscape(s))
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // one secret may begin with another
	for _, form := range forms {
		pairs = append(pairs, form, redacted)
	}
	return Scrubber{strings.NewReplacer(pairs...)}
}

// Scrub returns the text with a placeholder for each secret.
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
