// Package regional simulates the loss of a region, by the rules of package sim: real nodes in one goroutine, under one seed, on disks
// that know what a power cut takes. It has a world of its own because a fail-over makes two histories, and sim.World checks that there
// is one.
//
//	go test ./internal/test/sim/regional -runs 20 -v
package regional
