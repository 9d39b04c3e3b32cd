// Package memlimit finds out how much memory this process may use: the least of the machine's memory and of the limits of its cgroup and
// of all above it, in cgroup v1 and v2. Swap does not count.
//
// The package reads files through a function that it is handed. A file that is missing or not understood sets no limit.
package memlimit
