// Package nodetest opens nodes for tests with the options that production uses.
//
// It offers a running node with a client, for tests of what a caller sees, and a stepped cluster,
// for tests that control the clock, the network and the order of the nodes' steps.
//
// The kit imports the node and the HTTP API, and thus most of the module. Only an external test
// package, such as tier_test, can therefore import it without a cycle.
package nodetest
