package objstore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Key limits. With a 256-byte prefix, a key stays within S3's limit of 1,024 bytes.
const (
	MaxKeyBytes     = 512
	maxElementBytes = 200 // per path element, which some stores use as a file name
)

// CheckKey validates an object key. A key consists of elements separated by single slashes.
// Elements contain letters, digits and "!_.=+@,~-", and do not start with a dot. A key therefore
// needs no escaping in URLs, XML, paths or logs, and cannot escape a directory. File-based stores
// create a directory for every element but the last. Such a store may therefore reject "a" once
// "a/b" has been written, and vice versa.
func CheckKey(key string) error {
	if len(key) == 0 || len(key) > MaxKeyBytes {
		return fmt.Errorf("%w: key has %d bytes, must have 1 to %d", ErrInvalid, len(key), MaxKeyBytes)
	}
	for element := range strings.SplitSeq(key, "/") {
		if len(element) == 0 || len(element) > maxElementBytes || element[0] == '.' {
			return fmt.Errorf("%w: key %.80q has an element that is empty, begins with a dot or is over %d bytes",
				ErrInvalid, key, maxElementBytes)
		}
	}
	return checkChars(key)
}

// systemFileNames are files that file systems and desktops create on their own. They are valid key
// elements but are never used in keys, and stores do not list them. The array is read-only.
var systemFileNames = [...]string{"lost+found", "@eaDir", "__MACOSX", "Thumbs.db", "ehthumbs.db", "desktop.ini", "aquota.user",
	"aquota.group"}

// IsListable reports whether a store lists name, that is, whether it is a valid key that contains
// no system file name.
func IsListable(name string) bool {
	if CheckKey(name) != nil {
		return false
	}
	for element := range strings.SplitSeq(name, "/") {
		if slices.Contains(systemFileNames[:], element) {
			return false
		}
	}
	return true
}

// CheckPrefix validates a key prefix. The empty prefix is valid.
func CheckPrefix(prefix string) error {
	if len(prefix) > MaxKeyBytes || strings.HasPrefix(prefix, "/") || strings.Contains(prefix, "//") ||
		strings.HasPrefix(prefix, ".") || strings.Contains(prefix, "/.") {
		return fmt.Errorf("%w: invalid key prefix %.80q", ErrInvalid, prefix)
	}
	return checkChars(prefix)
}

func checkChars(s string) error {
	for i := range len(s) {
		c := s[i]
		if !isAlnum(c) && strings.IndexByte("!_.=+@,~-/", c) < 0 {
			return fmt.Errorf("%w: %.80q contains the byte %q, which is not allowed in keys", ErrInvalid, s, c)
		}
	}
	return nil
}

func isAlnum(c byte) bool {
	return ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

// Metadata holds caller-defined attributes of an object. It has at most 16 names of 1 to 40
// lower-case letters, digits and dashes. Values are at most 512 bytes of printable ASCII with no
// leading or trailing space. The total is at most 1,536 bytes. S3 allows 2,048 bytes. The
// difference is reserved for the store's own metadata, whose names start with "scribe-".
type Metadata map[string]string

// Metadata limits. See Metadata.
const (
	maxMetaNames      = 16
	maxMetaNameBytes  = 40
	maxMetaValueBytes = 512
	maxMetaBytes      = 1536
	// ReservedMetadata is the prefix of names reserved for stores.
	ReservedMetadata = "scribe-"
)

// Check returns an error if m exceeds the limits.
func (m Metadata) Check() error {
	if len(m) > maxMetaNames {
		return fmt.Errorf("%w: %d metadata names, limit is %d", ErrInvalid, len(m), maxMetaNames)
	}
	total := 0
	for _, name := range slices.Sorted(maps.Keys(m)) {
		value := m[name]
		total += len(name) + len(value)
		if !isMetaName(name) {
			return fmt.Errorf("%w: invalid metadata name %.80q", ErrInvalid, name)
		}
		if !isMetaValue(value) {
			return fmt.Errorf("%w: metadata %s has invalid value %.80q", ErrInvalid, name, value)
		}
	}
	if total > maxMetaBytes {
		return fmt.Errorf("%w: %d bytes of metadata, limit is %d", ErrInvalid, total, maxMetaBytes)
	}
	return nil
}

func isMetaName(name string) bool {
	if len(name) == 0 || len(name) > maxMetaNameBytes || strings.HasPrefix(name, ReservedMetadata) {
		return false
	}
	for i := range len(name) {
		if c := name[i]; c != '-' && (!isAlnum(c) || ('A' <= c && c <= 'Z')) {
			return false
		}
	}
	return name[0] != '-' && name[len(name)-1] != '-'
}

func isMetaValue(value string) bool {
	if len(value) > maxMetaValueBytes || strings.TrimSpace(value) != value {
		return false
	}
	for i := range len(value) {
		if c := value[i]; c < ' ' || c > '~' {
			return false
		}
	}
	return true
}
