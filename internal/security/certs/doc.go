// Package certs loads, watches and issues TLS certificates.
//
// A Server loads its certificate from files that may change while it runs. The files are validated
// together before use: a certificate that is expired or not yet valid, or whose key is missing or
// readable by others, yields a one-line *Error. A running server keeps its current certificate
// until valid files are in place, and never falls back to plaintext.
//
// A Bundle is the client's side. Every PEM file is read completely: a block that cannot be used is
// an error.
//
// Members authenticates connections between cluster members, by the member that a certificate names
// or by a shared secret, before the caller sees any data.
//
// An Authority is a file-based private CA for deployments that have none.
//
// The package starts no goroutines; the caller runs Server.Watch.
package certs
