// Package masterkey obtains the master keys for every program that uses them.
//
// The keys are a text with one key per line, which comes from a file or from the output of a
// command (command.go). A line is either a key, or a key that AWS KMS has wrapped (kms.go). A
// [Source] reads a file of plain keys immediately. A command and AWS KMS are both called the key
// service here, and a Source calls them in the background until they respond.
//
// # Goroutines
//
// A Source runs at most one goroutine, which ends once it has loaded the keys, or on Reload or
// Close. All methods are safe for concurrent use.
//
// # Invariants
//
//   - The keys are replaced all at once. A failed load leaves the previous keys in use.
//   - No key is written to a file. No error or log line contains a key or a command's output.
//   - Every call to the key service has a deadline.
package masterkey
