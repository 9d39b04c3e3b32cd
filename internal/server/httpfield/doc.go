// Package httpfield reads the parts of a request that standards define: byte ranges, the client's address behind proxies, and times.
//
// The package is pure, and knows nothing of the ledger's routes or errors.
package httpfield
