// Package prefixset selects keys by a set of prefixes, and chooses the lists that read those keys in seq order.
package prefixset
