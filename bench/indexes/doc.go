// Command indexes measures queries of an index beside SQLite, and the cost of indexes for writes.
// It needs the sqlite3 program.
//
// The documents are transfers. Each customer has 100, spread evenly over the ledger, so no two
// results of a query share a block. Both systems index the customer and the date, and return the
// keys and values of a random customer. Scribe answers over one HTTP connection, and its proven
// queries include the Go client's check. SQLite runs in the process that asks. The systems and
// sizes alternate, and a figure is the median of the rounds' mean times.
//
// For writes, a node with two indexes alternates with a node that has none.
//
//	go run ./bench/indexes -documents 10000000
package main
