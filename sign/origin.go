package sign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// CheckOrigin says why a text cannot be the origin of a ledger: it names the ledger in every checkpoint, and its keys.
func CheckOrigin(origin string) error {
	switch {
	case origin == "":
		return errors.New("an origin is not empty")
	case len(origin) > MaxOriginBytes:
		return fmt.Errorf("an origin has at most %d bytes, and this one %d", MaxOriginBytes, len(origin))
	case strings.Contains(origin, "+"):
		return fmt.Errorf("the origin %q has a +, which separates the parts of a key", origin)
	case len(strings.Fields(origin)) != 1 || strings.TrimSpace(origin) != origin:
		return fmt.Errorf("the origin %q has a space; it is one word, like example.com/ledger", origin)
	}
	c := tlog.Checkpoint{Origin: origin}
	if _, err := c.Text(); err != nil {
		return fmt.Errorf("the origin %q has a character that no line of text has", origin)
	}
	return nil
}

// clusterDigits is how much of a cluster's id stands in an origin.
const clusterDigits = 8

// NextOrigin returns the origin under which a cluster signs a ledger that it has restored or recovered. It lies below the origin before,
// or below the ledger's first one where that would be too long.
func NextOrigin(first, before, cluster string) string {
	if stem(before) != before {
		before = stem(first)
	}
	return before + "/" + cluster[:min(clusterDigits, len(cluster))]
}

// Descends says whether origin is a ledger's first one, or lies below it as those of NextOrigin do.
func Descends(first, origin string) bool {
	return origin == first || strings.HasPrefix(origin, stem(first)+"/")
}

// Precedes says whether one of the keys is for an origin that has come after this one.
func Precedes(origin string, verifiers []string) bool {
	return slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, origin+"/") })
}

// stem is as much of an origin as leaves room for a cluster's part.
func stem(origin string) string {
	return strings.ToValidUTF8(origin[:min(len(origin), MaxOriginBytes-len("/")-clusterDigits)], "")
}
