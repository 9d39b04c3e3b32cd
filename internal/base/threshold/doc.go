// Package threshold lets a test lower the sizes at which the code takes another path, so that a
// small ledger runs the code of a large one. docs/internals/thresholds.md lists those sizes.
//
// A threshold remains a constant beside the code that it governs. That code compares a size with
// the constant through a [Set], which is nil in production. A threshold is named after its package
// and its constant, as in "ledger.backfillRows".
package threshold
