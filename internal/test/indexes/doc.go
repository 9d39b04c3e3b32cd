// Package indexes tests the HTTP API of indexes on real nodes in the test's process, which the
// layers forbid in package httpapi. It has only tests.
package indexes
