// Package condition defines the stable codes for the problems that a node reports in /health and
// /cluster/status. Programs act on the code. The message beside it is for people and may change.
//
// Jobs turns the outcomes of background work into such reports.
//
// Codes are part of the HTTP API: add new ones freely, but never rename or reuse one.
package condition
