// Package repo tests the repository as a whole: import rules, public types and portability.
package repo
