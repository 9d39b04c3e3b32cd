// Package system defines the part of the key space in which the ledger stores indexes and the status
// of subjects.
//
// The first index, or the first write for a subject, reserves all keys with the prefix [Root]. That
// index or write is rejected if a client has ever written such a key. From then on only system
// entries have these keys. They have principals that no client can have, so a verifier recognizes
// them from the record alone.
package system
