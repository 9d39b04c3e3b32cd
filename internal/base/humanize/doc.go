// Package humanize formats keys, sizes and counts for display. It escapes user-supplied bytes, so
// its output cannot contain terminal control sequences.
package humanize
