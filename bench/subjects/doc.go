// Command subjects measures what encryption costs a node, and how long an erasure takes.
//
// Requests with a subject alternate with plain requests to the same node, which has cached the keys
// of 1,000 subjects and has erased another. Values have 100 bytes. A figure is the median of the
// rounds, and a ratio is the median of the rounds' ratios.
//
// An erasure is timed through the Go client, for subjects with one value and with many.
//
//	go run ./bench/subjects
package main
