// Package masterkey obtains the master keys for every program that uses them.
//
// The keys are a text with one key per line, which comes from a file or from the output of a
// command (command.go). A line is either a key, or a key that AWS KMS has wrapped (kms.go). A
// [Source] reads a file of plain keys immediately. A command and AWS KMS are both called the key
// service here, and a Source calls them in the background until they respond. Afterwards it may
// probe them (probe.go).
//
// # Goroutines
//
// A Source has one background goroutine, which loads the keys and then runs the probes. Reload and
// Close wait for it to end. All methods are safe for concurrent use.
//
// # Invariants
//
//   - Only a load of every line removes a key. If some lines fail, the others are added to the
//     previous keys, and the result is marked as partial.
//   - A probe never changes the keys.
//   - No key is written to a file. No error or log line contains a key or a command's output.
//   - Every call to the key service has a deadline.
package masterkey
