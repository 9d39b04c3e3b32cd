// Package model tests that "complete", "erased" and "tampered" are said only when true. Each seed
// draws a configuration and a sequence of operations, applies them to a real node in virtual time,
// and compares the node's responses with a plain map. Some seeds lower the thresholds of
// docs/internals/thresholds.md. This package has only tests.
//
// To add a feature, add its settings to configuration, and its actions to operations or checks. List
// in situations whatever the default seeds must reach. An action may draw only from world.rand, and
// its draws may depend on the oracle but not on seqs or timing, so that a seed repeats its actions.
//
// TestExpiryModel takes the same node through months of daily expiries, with an oracle of its own.
package model
