// Package keybackup locates the subject keys of a backup, and carries them into a restored data
// directory. See docs/reference/format/archive.md for the formats.
//
// The keys are a [subject.Copy], by default under [Prefix] in the backup. A [Record] names another
// place, or states that the operator has declined them. A restore does not know the key store of the
// node that will run, so it writes the keys to a file in the data directory ([Stage]). The node adds
// them to its key store and deletes the file.
//
// The package reads no key in the clear, and starts no goroutine that outlives a call.
package keybackup
