// Package route chooses among a ledger's endpoints, for package client. A Table ranks those of a ledger
// with regions, and Members chooses among those of any other. The package performs no I/O: the caller
// sends the probes, reads the clock and serializes access.
package route
