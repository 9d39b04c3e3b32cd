// Package inspect prints the contents of a node's files or of an archive (see
// docs/operations/troubleshooting.md).
//
// It only reads, so it can run alongside a node. It reports and counts corruption and continues
// where possible; package fsck determines what is lost.
package inspect
