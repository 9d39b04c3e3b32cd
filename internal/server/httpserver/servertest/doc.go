// Package servertest runs HTTP servers over in-memory connections, so that tests can use the fake
// clock of a synctest bubble.
package servertest
