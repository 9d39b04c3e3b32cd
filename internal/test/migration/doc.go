// Package migration tests package migrate on real ledgers in the test's process, which the layers
// forbid in that package. It has only tests.
package migration
