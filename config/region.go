package config

import "strings"

const maxRegionBytes = 63 // as package raft has it

// regionValue is the name of a region, or empty. Letter case makes no other region.
type regionValue struct{ p *string }

func (v regionValue) set(s string) bool {
	s = strings.ToLower(strings.TrimSpace(s))
	if len(s) > maxRegionBytes || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return false
	}
	*v.p = s
	return true
}
func (v regionValue) text() string { return *v.p }
func (v regionValue) want() string {
	return "a name such as eu-west, of at most 63 letters a to z, digits, dashes, dots and underscores"
}
func (v regionValue) accepts(t any) bool { return isString(t) }
