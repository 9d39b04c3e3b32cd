// Command load compares durable PUTs and linearizable GETs over HTTP with a bare net/http and
// httprouter handler. Both get the same load, one after the other, in the same run.
//
// With -verify, it measures GET /verify and the server's CPU time per request. With -against, it
// compares the PUT rate of a node, whose checkpoints and tiles a reader follows, with another
// build. Against a build that does not sign, this shows the cost of signing and tiles.
//
// It requires wrk (Debian package wrk).
package main
