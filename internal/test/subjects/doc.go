// Package subjects tests the HTTP API of subjects and erasure on real nodes in the test's process,
// which the layers forbid in package httpapi. It has only tests.
package subjects
