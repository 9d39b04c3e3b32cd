// Package regional simulates the loss of a region in the manner of package sim: real nodes run on
// one goroutine, driven by a seed, on disks that model power loss. It has its own world because a
// failover creates two histories, whereas sim.World checks that there is only one.
//
//	go test ./internal/test/sim/regional -runs 20 -v
package regional
