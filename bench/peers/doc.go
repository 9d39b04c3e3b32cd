// Command peers measures Scribe beside etcd, Redis, a bare HTTP handler and another build of itself, on one machine, in the
// same run. A row (rows.go) is a load and a number of members. The systems take turns under it, so that a change of the
// machine's speed meets all; the medians over the rounds are compared. docs/reference/benchmarks.md has the commands.
//
// It is a module of its own: etcd's dependencies stay out of the ledger's go.mod.
//
// # What makes the comparison fair
//
// Clients share the cores with the servers, so a costly client would decide the result. All systems are therefore driven by
// one event loop on one thread (loop.go) that speaks HTTP/1.1 (http1.go, stream.go), gRPC (grpc.go) or RESP (resp.go) with no
// library between it and the socket. etcd can also be driven by its own Go client (clientv3.go) and by generated stubs, and
// the ratio is taken to whichever of the drivers that were asked for makes etcd fastest. A gRPC connection carries several
// requests at a time: -etcd-conns says over how many connections etcd's callers are spread.
//
// Every member is a process with its own data directory and default settings (systems.go), but that Redis is told to sync each
// batch of writes, as etcd and Scribe do, and to take no snapshots beside its log.
//
// A window begins when the system of the last one has come to rest. The report has the CPU time that a system took until then
// ("after"), the most that the resting systems took in a window ("peers"), and what the rest of the machine took ("others").
//
// # Ownership
//
// Run owns the processes and ends them. A driver owns its connections for the length of one run and leaves no goroutine
// and no open connection behind.
package main
