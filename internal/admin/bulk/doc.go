// Package bulk brings files and folders into a ledger, and out again. Package dataset has the formats.
//
// An import keeps no state: the ledger shows what is done. It has three stages.
//
//  1. Read. All input is checked and sorted by key, so a malformed file writes nothing.
//  2. Compare. The records are merged with the ledger's list of keys. Leaf hashes tell which values are there already.
//  3. Write. The others go out in the order of the input, each on the condition that its key is still as stage 2 saw it.
//
// So a run after a kill, or after success, writes only what is missing. The conditions hold against writes of a killed run that are still
// under way, and against a second import at the same time, however many idempotency keys the ledger has forgotten.
//
// An export lists the keys as of one moment and sorts them by seq, which gives an imported file its order back.
//
// Sorting spills to a temporary file, so memory hardly grows with the input. The only goroutine copies standard input. After an
// import that has failed, it ends once its read returns.
package bulk
