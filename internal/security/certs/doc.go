// Package certs reads, watches and issues the certificates of TLS connections.
//
// A server's certificate comes from files that may change while it serves (Server). Every file is checked as a whole before it is
// used: a certificate that has expired, that is not valid yet, or whose key is missing or readable by others is an *Error of one
// line. A server that runs keeps what it has until good files are in place; nothing here falls back to a connection without TLS.
//
// Between the members of a ledger (Members) each side finds out who the other is, by the member that its certificate names or by a
// secret that both know, before a byte of it reaches the caller.
//
// An Authority is a private CA, in files of its own, for those who have none.
//
// Server.Watch is the only goroutine, and belongs to whoever calls it.
package certs
