// Command proofs measures the size and the time of proofs in a large ledger: of inclusion, of a newest version, of absence, and of ranges.
//
// It starts a scribe-node, fills it with the keys of package dataset, and asks over one connection. Every answer is checked against the
// ledger's key. A directory given with -data is kept, and not filled again by a later run.
//
//	go run ./bench/proofs -entries 10000000 -data /var/tmp/proofs
package main
