// Package evidence defines the claim of an evidence file, which the node that builds the file and
// the client that verifies it must interpret identically. See docs/reference/format/evidence.md.
package evidence
