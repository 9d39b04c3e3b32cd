// Package inspect shows what the files of a node, or an archive, hold (docs/operations/troubleshooting.md).
//
// It only reads, and may run beside a node. Damage is shown and counted, and passed over where that is possible; package fsck says what
// is lost by it.
package inspect
