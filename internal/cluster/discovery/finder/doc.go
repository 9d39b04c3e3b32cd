// Package finder runs discovery for one process: it sends and receives beacons, looks names up, calls the addresses that package
// discovery wants called, answers the calls of others, and asks for or grants a join.
//
//	Start ─→ Seek (an empty node only) ─→ Joined ─→ Close
//
// Calls arrive on the raft port, whose owner hands them to Finder.Guest.
//
// # Goroutines
//
// One starts the calls that are due, and each call has one. One looks names up. With broadcast or multicast one sends, and one for
// each socket receives. Close joins all of them. One mutex guards both cores; nothing waits for the network or the disk under it.
package finder
