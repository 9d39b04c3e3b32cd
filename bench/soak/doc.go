// Command soak checks whether a node slows down or grows during an hour of mixed load. It requires
// Linux.
//
// Each minute starts with a steady phase at a fixed rate: 50% gets, 35% puts, 5% deletes, 5% ranges
// of ten keys and 5% proofs. Latency is measured from each request's scheduled time. A burst of
// puts and gets at full speed follows, alternating between the node and the bare handler, so that
// changes in machine speed cancel out in their ratio. On a busy machine, the ratio of their CPU
// times is more stable. The report compares the last ten minutes with the first ten.
//
// The report also compares each minute's p99 with the median minute. To explain an outlier, every
// line shows the flushes, compactions and log sync times of the steady phase, and the share of the
// CPUs that other processes used. At the default rate, a memtable fills about every five minutes.
//
// Each caller owns its keys, so it knows every correct response. A watch follows the first caller's
// keys. A wrong response ends the run with status 1; slow results do not. A request that fails with
// overload or a timeout is retried and counted.
package main
