// Package lifecycle decides how a process starts and reopens its node. scribe-node and the
// simulators run the same decisions; signals, ports and waiting belong to their Host.
//
// A process goes through these stages:
//
//  1. Begin finishes an interrupted failback and chooses the object store (store.go).
//  2. Start reads the archive to restore (restore.go), lets the host find the cluster (entry.go),
//     and opens the node.
//  3. When the node stops, Close decides between exiting and reopening (reopen.go). After a
//     failover, a failback or a failure that needs a rebuild, the caller continues with Reopen.
package lifecycle
