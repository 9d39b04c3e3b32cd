// Package transfer defines the request and the stored record of a transfer, which
// docs/reference/format/transfer.md specifies. The package performs no I/O.
//
// Every Go program reads records with [Parse], so that a stored value has one meaning for payments,
// statements, the books and a reconciliation. The node and the Go client both validate a [Request] here, and
// both derive the outcome of a redelivery with [Request.FindOutcome].
package transfer
