package objstore

import (
	"fmt"
	"strings"
)

// maxRootPrefixBytes leaves space for the key that follows the prefix.
const maxRootPrefixBytes = 256

// CheckBucket returns an error wrapping ErrInvalid if name is not a valid bucket name.
func CheckBucket(name string) error {
	if name == "" || strings.ContainsAny(name, "/ ?#") {
		return fmt.Errorf("%w: bucket %q must be a plain name without a slash, a space, ? or #", ErrInvalid, name)
	}
	return nil
}

// CheckRootPrefix returns an error wrapping ErrInvalid if prefix is not a valid prefix for all keys
// of a store. The empty prefix is valid.
func CheckRootPrefix(prefix string) error {
	switch {
	case prefix == "":
		return nil
	case len(prefix) > maxRootPrefixBytes:
		return fmt.Errorf("%w: the prefix has %d bytes, at most %d are allowed", ErrInvalid, len(prefix), maxRootPrefixBytes)
	}
	return CheckKey(prefix)
}
