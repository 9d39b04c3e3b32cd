// Command features measures one feature of a node against a baseline in the same run:
//
//	go run ./bench/features COMMAND [flags]
//
// The sides of a comparison alternate, and a figure is the median of the rounds. Each command has
// the files that start with its name. docs/reference/benchmarks.md has the results, and the methods
// of the commands payments and tenants.
//
// # Indexes
//
// The documents are transfers. Each customer has 100, spread evenly over the ledger, so no two
// results of a query share a block. Scribe and SQLite index the customer and the date, and return
// the keys and values of a random customer. Scribe responds over one HTTP connection, and its
// proven queries include the Go client's check. SQLite runs in the calling sqlite3 process. A round
// yields the mean time of its queries. For writes, a node with two indexes alternates with a node
// that has none.
//
// # Interfaces
//
// One caller makes verified calls one after another, against one node without TLS. Values have 256 bytes. Go,
// Python and TypeScript each run in a driver process, whose CPU time is read from outside. The node's
// metrics count the requests. Each cell has a new process and a round that does not count.
// Transfers and holds are in a book. A posted statement has 80 transfers and 20 captures.
//
// # Proofs
//
// The node holds the keys of package dataset. Proofs are requested over one connection, and
// verified against the ledger's verifier key. The Go client then compares reads that are proven
// newest with reads that are only proven included. -soak also counts the segment files that proofs
// of recent writes cause. Both add keys to the ledger.
//
// # Signer
//
// Each writer puts the documents of the command indexes one after another, through a Go client of its
// own. Four kinds of window alternate on one ledger: a plain writer, a proven writer, the proven writer
// beside four plain ones, and those four alone.
//
// # Subjects
//
// Requests with a subject alternate with plain requests to the same node, which has cached the keys
// of 1,000 subjects and has erased another. Values have 100 bytes. A ratio is the median of the
// rounds' ratios. An erasure is timed through the Go client.
//
// # Erasure
//
// Every entry has a subject and a value of 256 bytes, and one tenant has half of them. All are evicted
// to a folder. The node is restarted before each run of scribe erase, so its memory caches are empty.
// The bytes from all files are the process's rchar, which includes sockets and background work.
//
// # Readlog
//
// Two nodes hold the same 20,000 keys, and one of them writes a read log. Callers read random keys.
//
// # Forward
//
// The scribe beside the node's program reads the whole ledger with proofs. The watch prints JSON into a
// pipe, and the forwarder posts to a loopback receiver and syncs its position file. Both outputs are only
// counted. The time includes the command's start.
//
// # Tracing
//
// Three nodes hold the same 20,000 keys. Two have tracing off, and their ratio shows the noise. The third
// exports to a receiver in this process, which discards the spans. Each call is one unverified request.
//
// # Wrongkeys
//
// Valid clients of a protected node reuse their connections and send at a fixed rate, with latency
// measured from each request's scheduled time. Windows with and without a flood of invalid access
// keys alternate.
package main
