// Package indexes tests the HTTP API of indexes on real nodes in the test's process. The import
// rules forbid such tests in package httpapi. This package has only tests.
package indexes
