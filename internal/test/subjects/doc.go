// Package subjects tests the HTTP API of subjects and erasure on real nodes in the test's process.
// The import rules forbid such tests in package httpapi. This package has only tests.
package subjects
