// Command peers compares Scribe with etcd, immudb, Redis, a bare HTTP handler and another Scribe
// build, on one machine in the same run. BenchmarkTargets compares it with its design targets.
//
// A row (rows.go) is a workload and a number of members. The systems
// alternate under each row, so that changes in machine speed affect all of them, and the medians
// over the rounds are compared. docs/reference/benchmarks.md has the commands.
//
// This is a separate module, to keep the peers' dependencies out of the main go.mod.
//
// # Fairness
//
// Clients share the cores with the servers, so an expensive client would decide the result. All
// systems are therefore driven by one single-threaded event loop (loop.go) that implements HTTP/1.1
// (http1.go, stream.go), gRPC (grpc.go) and RESP (resp.go) directly on sockets. etcd can also be
// driven by its own Go client (clientv3.go) or by generated stubs, and the ratio uses whichever
// selected driver makes etcd fastest. A gRPC connection carries several concurrent requests;
// -etcd-conns sets the number of connections that etcd's callers share. The loop encrypts with
// crypto/tls for all systems (tls.go). The rows transfer and watch are the exceptions: they use Go
// clients (transfer.go, watch.go).
//
// Every member is a process with its own data directory and default settings (systems.go). The
// exception is Redis, which is configured to sync each batch of writes, as etcd and Scribe do, and
// to take no snapshots. In the rows tls-put and tls-get, clients use TLS and authenticate as a user
// who is not an administrator, and members use mutual TLS (secure.go).
//
// The rows verified-get and verified-put have no peer, because etcd and Redis offer no proofs. The
// Go client checks each result against a signed checkpoint. In the rows go-*, every system is driven by
// its own Go client with TLS and authentication, and reads run beside 1,000 writes per second. In
// go-verified-*, etcd makes the same call without a proof (goclients.go). In the rows *-shared-*, all
// callers of a system share one client, and in *-separate-*, each has its own.
//
// immudb verifies too. It runs in the one-member rows of go-verified-* in which each caller has its
// own client, with the sync interval that is fastest for the row (immudb.go).
//
// In the rows verify and sealed-verify, wrk sends GET /verify to a new node in each window. The rows
// sealed-* seal the memtable first. The row second-get repeats get, for use after put.
//
// A measurement window starts once the previous system is idle. The report shows the CPU time that
// a system used until it became idle ("after"), the most that the idle systems used in a window
// ("peers"), and what the rest of the machine used ("others").
//
// # Ownership
//
// Run starts and stops the processes. A driver owns its connections for one run, and leaves no
// goroutine or connection open.
package main
