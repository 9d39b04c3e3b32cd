// Package migration tests package migrate on real ledgers in the test's process. The import rules
// forbid such tests in package migrate itself. This package has only tests.
package migration
