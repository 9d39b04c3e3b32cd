// Package tally counts the steps of concurrent loops in one shared total.
//
// An atomic addition per step would make the loops contend for the total's cache line, and a single
// addition at the end would oblige every caller to close its iterator. A [Tally] instead adds its
// steps in batches that grow with the loop. The total is exact for a loop of up to 32 steps, and lacks
// less than 1/32 of a longer one.
package tally
