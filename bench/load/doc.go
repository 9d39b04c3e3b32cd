// Command load measures durable PUTs and linearizable GETs over HTTP against a bare net/http + httprouter handler, under
// the same load, one after the other, in the same run. With -secure it measures a node with TLS and keys against an open one.
//
// With -verify it measures GET /verify, and the server's CPU time for each. With -against it compares the PUTs of a node, whose checkpoints
// and tiles a reader follows, with those of another build: against one that signs nothing, that is the cost of signing and tiles.
//
// It needs wrk (Debian package wrk).
package main
