// Package route ranks the endpoints of a ledger with regions, for package client. It performs no
// I/O: the caller sends the probes, reads the clock and serializes access.
package route
