// Package testkit contains the helpers that the tests of several packages share. It imports only
// the standard library, so any test can use it.
package testkit
