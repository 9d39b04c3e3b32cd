package sign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// CheckOrigin returns an error if origin is not a valid ledger origin. The origin names the ledger
// in its checkpoints and keys.
func CheckOrigin(origin string) error {
	switch {
	case origin == "":
		return errors.New("the origin must not be empty")
	case len(origin) > MaxOriginBytes:
		return fmt.Errorf("the origin must be at most %d bytes, got %d", MaxOriginBytes, len(origin))
	case strings.Contains(origin, "+"):
		return fmt.Errorf(`the origin %q must not contain "+", which separates the parts of a key`, origin)
	case len(strings.Fields(origin)) != 1 || strings.TrimSpace(origin) != origin:
		return fmt.Errorf("the origin %q must not contain spaces; use one word, such as example.com/ledger", origin)
	}
	c := tlog.Checkpoint{Origin: origin}
	if _, err := c.Text(); err != nil {
		return fmt.Errorf("the origin %q contains an invalid character", origin)
	}
	return nil
}

// clusterDigits is the number of cluster ID digits used in an origin.
const clusterDigits = 8

// NextOrigin returns the origin under which a cluster signs a restored or recovered ledger. It
// extends the previous origin. If the result would be too long, it extends the ledger's first
// origin instead.
func NextOrigin(first, before, cluster string) string {
	if truncateOrigin(before) != before {
		before = truncateOrigin(first)
	}
	return before + "/" + cluster[:min(clusterDigits, len(cluster))]
}

// Descends reports whether origin is the ledger's first origin or extends it as NextOrigin does.
func Descends(first, origin string) bool {
	return origin == first || strings.HasPrefix(origin, truncateOrigin(first)+"/")
}

// IsSuccessor reports whether origin has the form that NextOrigin gives. A ledger whose origin does not
// has never been restored, and has never failed over.
func IsSuccessor(origin string) bool {
	slash := strings.LastIndex(origin, "/")
	cluster := origin[slash+1:]
	return slash > 0 && len(cluster) == clusterDigits && strings.Trim(cluster, "0123456789abcdef") == ""
}

// Precedes reports whether one of the verifiers is for a later origin, meaning an origin that
// extends the given one.
func Precedes(origin string, verifiers []string) bool {
	return slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, origin+"/") })
}

// truncateOrigin shortens an origin to leave space for a cluster suffix.
func truncateOrigin(origin string) string {
	return strings.ToValidUTF8(origin[:min(len(origin), MaxOriginBytes-len("/")-clusterDigits)], "")
}
