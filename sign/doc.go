// Package sign is the ledger's signature: its keys, the checkpoints that they sign, and what all members know of both.
//
// A [State] is part of the replicated state. Two commands change it, and every member applies them alike:
//
//   - a [Change] says which keys sign from now on, and under which origin. The first one gives the ledger its key;
//   - a signed checkpoint says what the ledger was at one size. It is shown to nobody before it is in the log.
//
// A private [Key] is in no command, log, segment, object or message of an error. Members that lack it go on without.
//
//	key, err := sign.NewKey("example.com/ledger", rand.Reader)
//	note, err := sign.Checkpoint(&checkpoint, key)        // a C2SP signed note
//	checkpoint, err := sign.Open(note, key.Verifier())    // as anybody can
//
// Invariants:
//   - All checkpoints that a ledger has shown under one origin are of one history. A cluster that was restored or recovered may
//     lack entries that were signed, so its State is inherited: it signs nothing until a Change of its own says under which
//     origin it goes on.
//   - States follow from the log alone, and never change; a command makes a new one. A nil *State is that of a ledger without a key.
//   - Every replacement of the keys is an entry of the ledger, and says in its value what has changed, signed by the keys before
//     unless these are lost. So who has one key of a ledger can find out the next one.
//
// The package is pure: no I/O, no clock. Randomness is handed in.
package sign
