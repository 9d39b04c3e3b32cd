// Package repo tests the repository as a whole: import rules, public types, style and
// portability.
package repo
