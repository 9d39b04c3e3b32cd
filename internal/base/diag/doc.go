// Package diag provides diagnostic information about the running process. [ReadBuildInfo] returns
// the version, commit and Go version of the binary. A [Recorder] holds the recent log lines
// and the settings, and takes profiles, for scribe debug.
//
// # Recorder invariants
//
//   - No output contains a secret. Log lines are scrubbed before they are stored, and settings are
//     supplied without secrets.
//   - No output contains memory contents. Profiles hold only functions and counts, and stacks omit
//     arguments.
//   - Log lines take at most 1 MiB, and only one profile is taken at a time.
//
// A Recorder is safe for concurrent use and starts no goroutines.
package diag
