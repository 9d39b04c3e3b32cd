package history

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
)

// OwnRecords identifies the records that a ledger writes about itself, such as its access keys. Every
// command that copies entries uses it, because only the ledger knows where those records are.
type OwnRecords struct {
	reserved string // the reserved prefix; empty if the ledger has no access keys
}

// FindOwnRecords asks the ledger for its reserved prefix.
func FindOwnRecords(ctx context.Context, c *client.Client) (OwnRecords, error) {
	reserved, err := c.ReservedPrefix(ctx)
	return OwnRecords{reserved: reserved}, err
}

// openSignersKey returns the key under which a ledger records new signing keys until it is protected.
func openSignersKey() string { return string(command.SignersKey("")) }

// Prefix returns the prefix of the records that the ledger writes from now on. A ledger without access
// keys uses the default, which its first access key will probably reserve.
func (o OwnRecords) Prefix() string { return cmp.Or(o.reserved, access.DefaultPrefix) }

// SignersKeys returns the keys whose histories list the changes of the signing key.
func (o OwnRecords) SignersKeys() []string {
	return slices.Compact([]string{openSignersKey(), string(command.SignersKey(o.reserved))})
}

// CanHaveKey reports whether the ledger can have a record of its own under key, now or later.
func (o OwnRecords) CanHaveKey(key string) bool {
	return strings.HasPrefix(key, o.Prefix()) || key == openSignersKey()
}

func (o OwnRecords) isReserved(key string) bool {
	return o.reserved != "" && strings.HasPrefix(key, o.reserved)
}

// predatesProtection reports whether an application wrote e, which is under the reserved prefix, before
// the first access key reserved that prefix. That is possible if the application deleted the key again.
// The ledger itself writes only the first access key and its signing keys without a principal.
func (o OwnRecords) predatesProtection(e *client.Entry) bool {
	isAboutKeys := access.IsKeyEntry(o.reserved, []byte(e.Key)) || slices.Contains(o.SignersKeys(), e.Key)
	return e.Principal == "" && !isAboutKeys
}

// IsOmitted reports whether a copy of the keys under prefix omits e, which must have its value. A copy has
// the ledger's own records only if its prefix selects them explicitly.
func (o OwnRecords) IsOmitted(e *client.Entry, prefix string) bool {
	if o.isReserved(e.Key) {
		return !o.isReserved(prefix) && !o.predatesProtection(e)
	}
	if e.Key != openSignersKey() || strings.HasPrefix(prefix, access.DefaultPrefix) {
		return false
	}

	// This key is not reserved, so an application can write to it too.
	_, _, err := sign.ParseChange(string(e.Value))
	return err == nil && e.Principal == ""
}
