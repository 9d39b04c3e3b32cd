// Package runbook maps the conditions that a node reports to the sections of docs/runbook.md.
package runbook
