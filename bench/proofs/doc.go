// Command proofs measures the size and latency of inclusion, newest-version, absence and range
// proofs in a large ledger.
//
// It starts a scribe-node, fills it with the keys of package dataset, and sends requests over one
// connection. Every response is verified against the ledger's verifier key. A directory given with
// -data is kept and reused by later runs.
//
// It then compares reads that are proven newest with reads that are only proven included, through
// the Go client. With -soak, it also counts the segment files that proofs of recent writes cause.
// Both add keys to the ledger.
//
//	go run ./bench/proofs -entries 10000000 -data /var/tmp/proofs
package main
