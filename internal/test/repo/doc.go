// Package repo tests the repository as a whole: import rules, public types, the released API, style,
// portability, and the scripts that run the checks.
package repo
