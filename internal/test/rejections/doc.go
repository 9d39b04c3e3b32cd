// Command rejections lists the places where the Go verifiers reject something, but that no test has
// reached. It exits with 1 if there are any. Run it in the repository's root:
//
//	go run ./internal/test/rejections COVERPROFILE...
//
// It examines only the packages that the profiles cover. docs/internals/testing.md has the rules, and
// the SDKs have the same check.
package main
