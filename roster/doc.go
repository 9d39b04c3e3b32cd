// Package roster decides who is a member of the cluster, and with which role. A Change is what somebody asks for, a Policy what
// the leader does by itself. Both turn the leader's raft.Status into the next membership, which package node proposes.
//
// The package is pure: it does no I/O, reads no clock and starts no goroutine.
package roster
