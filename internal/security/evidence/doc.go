// Package evidence defines the claims of evidence files, which the node that builds a file and the
// client that verifies it must interpret identically. See evidence.md and index-proof.md in
// docs/reference/format.
package evidence
