// Package keyprefix recognizes a prefix that probably selects other keys than its author means.
//
// It is for prefixes whose keys are given away, deleted or put under a rule, and not for a plain list or a
// watch. Only a new prefix is checked, before anything is proposed. Stored prefixes and the apply loop never
// depend on this package, so that old logs replay and members of different versions agree.
package keyprefix
