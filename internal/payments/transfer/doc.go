// Package transfer defines the stored record of a transfer, which docs/reference/format/transfer.md
// specifies. Every Go program reads records with [Parse], so that a stored value has one meaning for
// payments, statements, the books and a reconciliation. The package performs no I/O.
package transfer
