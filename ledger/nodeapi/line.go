package nodeapi

import "strings"

// MaxLineBytes bounds what a status tells of one problem.
const MaxLineBytes = 1 << 10

// Line is a text as a status can show it: without line breaks, and not too long.
func Line(s string) string {
	return strings.ToValidUTF8(strings.Join(strings.Fields(s[:min(len(s), MaxLineBytes)]), " "), "?")
}
