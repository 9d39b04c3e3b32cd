package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that compiles pattern on its first call, and returns the result on
// every call. That function is safe for concurrent use, and panics if the pattern is invalid.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
