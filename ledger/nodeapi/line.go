package nodeapi

import "strings"

// MaxLineBytes limits the length of a problem description in a status.
const MaxLineBytes = 1 << 10

// Line truncates s to MaxLineBytes and converts it to a single line of valid UTF-8.
func Line(s string) string {
	return strings.ToValidUTF8(strings.Join(strings.Fields(s[:min(len(s), MaxLineBytes)]), " "), "?")
}
