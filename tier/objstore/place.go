package objstore

import (
	"fmt"
	"strings"
)

// maxRootPrefixBytes leaves room for the keys behind the prefix.
const maxRootPrefixBytes = 256

// CheckBucket says why a name cannot be that of a bucket. The error is ErrInvalid.
func CheckBucket(name string) error {
	if name == "" || strings.ContainsAny(name, "/ ?#") {
		return fmt.Errorf("%w: the bucket is %q; it must be a name alone, without a slash, a space, ? or #", ErrInvalid, name)
	}
	return nil
}

// CheckRootPrefix says why a prefix cannot stand before all keys of a store. It may be empty. The error is ErrInvalid.
func CheckRootPrefix(prefix string) error {
	switch {
	case prefix == "":
		return nil
	case len(prefix) > maxRootPrefixBytes:
		return fmt.Errorf("%w: the prefix has %d bytes, at most %d are allowed", ErrInvalid, len(prefix), maxRootPrefixBytes)
	}
	return CheckKey(prefix)
}
