// Package repo tests the repository as a whole: import rules, public types, the released API, style
// and portability.
package repo
