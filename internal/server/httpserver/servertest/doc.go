// Package servertest runs HTTP servers on connections in memory, so that tests can let their time pass in a synctest bubble.
package servertest
