// Package integer implements the signed 128-bit integers of atomic adds. Nodes and verifying clients
// share it. The syntax of ParseValue decides the outcome of commands, so it must not change.
package integer
