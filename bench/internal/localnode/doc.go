// Package localnode runs a single scribe-node for a benchmark.
package localnode
