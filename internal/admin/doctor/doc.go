// Package doctor finds out what is wrong with a cluster, for scribe doctor, and packs the evidence, for scribe debug.
//
//	ReadLocal ─┐
//	           ├→ Facts → Diagnose → findings, the most urgent first
//	Ask ───────┘      └─→ Pack
//
// ReadLocal, Ask and Pack do all I/O, change nothing of a node, and join the goroutines that they start. Diagnose is pure. A new check
// is a function in the list of Diagnose, with a heading in package runbook.
//
// # Invariants
//
//   - A finding says only what the Facts show. A node that does not answer here is down only if the cluster misses it, too.
//   - No step removes a member or data, or recovers or restores a ledger, unless it names the condition that only a person can check.
//   - Every request is made by package client, so a key goes only where that sends one.
//   - Nothing that a node says becomes part of a command or of a file's name without being quoted or checked.
package doctor
