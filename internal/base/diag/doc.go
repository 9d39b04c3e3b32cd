// Package diag is what a node tells scribe debug about itself: its recent log lines, its settings and its profiles.
//
// # Invariants
//
//   - No part has a secret. Log lines are scrubbed before they are kept, and settings are handed in without secrets.
//   - No part has the contents of memory. Profiles have functions and counts; stacks are given without their arguments.
//   - The log lines take at most 1 MiB, and one profile is taken at a time.
//
// A Recorder is safe for concurrent use, and starts no goroutine.
//
// # Build information
//
// This part says what a program was built from: the version of the module, the commit and the Go version, as the go
// command notes them in every program. `go install …@version` notes the version, and a build in a checkout the commit too.
package diag
