// Package runbook names the headings of docs/runbook.md, and finds the one for a message of /health. It is pure.
//
// Messages are told apart by their words, because words are all that crosses the wire: members pass their reasons on to each other,
// and older ones name no heading. A phrase therefore stays in the table for as long as a released program says it. A test reads the
// messages out of the source, and fails for one that has no heading.
package runbook
