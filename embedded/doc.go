// Package embedded runs a Scribe Ledger inside a Go program. [Open] returns an ordinary
// [client.Client] that verifies every read, and the client's Close method stops the ledger:
//
//	c, err := embedded.Open("ledger-data")
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	_, err = c.Put(ctx, "orders/1", []byte("one book"), client.PutOptions{})
//
// The ledger is a single node with the default configuration of scribe-node, and a write is as
// durable as on such a node. Its directory is a normal data directory, which scribe-node can serve
// later and grow into a cluster. [OpenMemory] and package embeddedtest give a ledger without files.
//
// A ledger opens no socket, reads no environment variable, changes no setting of the process and
// logs nothing by default. Several can be open at a time.
//
// # How it works
//
// The package runs the same node and HTTP API as scribe-node, without a Raft transport or a port.
// The client reaches the API over in-memory pipes, so requests take the usual write and read paths
// and are verified in the usual way. Open accepts a directory only if its node is the cluster's
// only member. It checks this in the log's newest Raft configuration, committed or not.
//
// # Verification
//
// By default, the client trusts the verifier key that it finds in the ledger. To detect a directory
// that was replaced or rolled back between two runs, use [WithStateFile] with a file that is kept
// elsewhere. [client.Client.Verifiers] returns the verifier key, with which others check the
// ledger's proofs.
//
// # Failures
//
// After a fatal storage error, such as a failed sync, the ledger stops. Calls then return an error
// that wraps [client.ErrClosed] and the cause. Close the client and open the directory again.
//
// See docs/guides/embedded.md.
package embedded
