package evidence

import (
	"errors"
	"slices"
	"unicode/utf8"
)

// CheckTotals validates the paths of the JSON fields that a document of version 2 adds up.
func CheckTotals(paths []string) error {
	for i, path := range paths {
		if i == 16 || path == "" || len(path) > 256 || !utf8.ValidString(path) || slices.Contains(paths[:i], path) {
			return errors.New("totals must be at most 16 distinct paths of JSON fields, each of 1 to 256 bytes of UTF-8")
		}
	}
	return nil
}
