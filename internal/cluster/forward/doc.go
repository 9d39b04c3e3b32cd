// Package forward is what a follower and its leader say about the writes and changes that the follower passes on: the batch, the
// answers, and the leader's memory of what it has received, by which nothing is proposed twice.
//
// The package is pure. Package node sends, proposes and waits (node/forward.go).
package forward
