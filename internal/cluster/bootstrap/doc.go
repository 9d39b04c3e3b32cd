// Package bootstrap says how several new data directories become one cluster: the rule, and what each directory keeps of it.
//
// An empty directory must never speak for a ledger that exists. So the founders on a list found a cluster only when each of
// them has said that it is empty, and no two foundings make the same cluster:
//
//   - A new directory draws its instance, a random number, and keeps it before it tells anybody (State).
//   - The founder with the lowest id, once it has heard of every other that it is empty, records the instances of all. That is
//     the agreement. The others take it over from whoever has it, if it names their own directory.
//   - The cluster's id is the hash of the list and the agreement, so it is as random as the instances.
//   - A founder begins, which means that its node may vote and store entries, once every founder of the agreement has
//     recorded it or has lost the directory that agreed, and enough are left for a majority.
//
// Two things follow. Where any node of a cluster has begun, every founder's directory that is still there knows the cluster,
// and refuses to found another one. And a founder whose directory was replaced meets one that knows better, for as long as
// any is left.
//
// An agreement is never given up, so that what a founder has heard of another stays true, however old it is. A founding in
// which a majority of the directories are replaced before it is over ends with a refusal, which says what to do.
//
// Decide does no I/O. Its caller asks the other founders again and again, makes durable what Decide wants recorded, and only
// then says it to the others.
package bootstrap
