// Package olddata holds data that the programs of earlier commits wrote. The current code cannot
// write the formats of old feature levels, so only this data tests that it still reads them.
//
// Each set is a file in testdata that generate.sh wrote. Never change a set: add another one. Its
// keys protect nothing but the set itself. A set unpacks to these folders:
//
//	node-N/  the data directory of member N, after a SIGKILL
//	store/   the cold tier, which is also the archive
//	keys/    the key store of a single node, from level 5
//	backup/  the backup of a single node, from level 4
//	user/    a user's keys, state files, and saved proofs and evidence, which are named saved-*
//	want/    the responses of the old node: all entries, the root, proofs and receipts
//
// Every ledger has five rounds of writes. Rounds 1 and 2 are in a compacted segment and round 3 is
// in a flushed segment, both evicted. Round 4 is in a local segment. Round 5 is only in the log, so
// a node must replay its commands. From level 4, a single node requires an access key. A cluster
// requires none.
package olddata
