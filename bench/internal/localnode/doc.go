// Package localnode runs the servers of a benchmark on loopback: nodes, and the systems that they
// are compared with.
package localnode
