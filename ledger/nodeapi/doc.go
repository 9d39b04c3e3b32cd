// Package nodeapi has the words in which a member of a cluster is spoken to, and answers: what it says of itself (Status), what
// came of a seal, a merge, a round of tiering or a scrub, how the cluster is changed, and why something cannot be done now. The
// HTTP interface, a reader of an archive and the command line share them with package node, and need no node for it.
//
// The package holds data and their error texts, and decides nothing.
package nodeapi
