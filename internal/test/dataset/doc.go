// Package dataset generates the entries that benchmarks store, identically for every system and
// run.
package dataset
