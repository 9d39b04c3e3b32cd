package mutations

// Common values of Mutation.SkipSim. In each, "it" is the cluster simulator.
const (
	fetchesCompaction = "a lagging member fetches the compacted segment from the store anyway"
	inlineStore       = "its nodes access the store synchronously"
	limitedRecovery   = "it checks only the checkpoints of a recovered cluster"
	linearizableReads = "its clients read through the read barrier"
	noArchiveCopy     = "it never copies an archive"
	noAuthorization   = "its clients bypass authorization"
	noDiscovery       = "it uses static member lists; package discovery has its own simulation"
	noFailover        = "it never fails over; sim/regional does"
	noHTTP            = "it does not use HTTP"
	noHostileNodes    = "it has no hostile nodes"
	noIdentityLoss    = "its disks never lose only the identity file"
	noOperator        = "its operator does not make this mistake; that of sim/regional does"
	noStoreLatency    = "it does not check how long work waits for a failing store"
	noStoreLoad       = "it does not check the load on a failing store"
	noTrafficCheck    = "it does not measure traffic between regions"
	noWitnesses       = "it has no witnesses"
	notQueried        = "it never queries the affected data"
	ownNetwork        = "it replaces the transport"
	ownStore          = "it uses an in-memory store"
	rareTiming        = "few seeds reach the required interleaving"
	sameBinary        = "its old binaries run the current code and only report an older level"
	smallFiles        = "it has no large files, and the package tests are more precise"
	storageOnly       = "the package and single-node storage tests find it faster"
	unboundedMemory   = "it does not limit memory"
)
