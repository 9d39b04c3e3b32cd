// Package doctor diagnoses a cluster for scribe doctor and the web console, and collects a support
// bundle for scribe debug.
//
// ReadLocal and Ask gather Facts from this machine and from the nodes. Diagnose turns them into
// findings, most urgent first, and Pack archives them. ReadLocal, Ask and Pack do all the I/O,
// never modify a node, and wait for their goroutines. To add a check, add a function to the list in
// Diagnose and a heading to package runbook.
//
// Inside a node, AskMembers takes the place of Ask, and needs no credentials.
//
// ProbeKeys may follow Ask. It makes the nodes call their key service, so it is only for a diagnosis
// that an operator has asked for, and not for the console, which polls.
//
// # Invariants
//
//   - A finding states only what the Facts show. A node that does not respond here is reported as
//     down only if the cluster has lost contact with it too.
//   - A step that removes a member or data, or recovers or restores a ledger, states the
//     precondition that a person must check.
//   - All requests with an access key go through package client, so the key is sent only where
//     that package allows.
//   - Text from a node is quoted or validated before it is used in a command or a file name.
package doctor
