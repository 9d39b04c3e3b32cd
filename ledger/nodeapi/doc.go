// Package nodeapi defines the request, result and error types of a cluster node: its Status, the
// results of seals, compactions, tiering and scrubs, membership changes, and the reasons for
// unavailability. The HTTP API, archive readers and the command line use these types without
// importing package node.
//
// The package contains only data types and their error messages.
package nodeapi
