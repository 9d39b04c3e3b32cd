// Command wrongkeys measures how a flood of invalid access keys affects valid clients. It starts a
// protected node on loopback, and compares read and write latency in alternating periods with and
// without the flood.
//
//	go run ./bench/wrongkeys -node .bin/scribe-node
//
// Valid clients reuse their connections and send at a fixed rate, with latency measured from each
// request's scheduled time. The flood reuses connections too or, with -reconnect, opens one per
// request.
package main
