// Package userfile writes the files that a user names: results, state files and keys. A node's own
// data goes through package vfs instead.
//
// Every write starts with [Resolve], [ResolvePrivate] or [ResolveState], which follow symbolic
// links. Renaming a file over a link would detach that name from the file that other processes
// share, and for a trust state that would hide a rollback. The rules are in "Links and owners" in
// docs/reference/format/trust.md. The Python and TypeScript clients follow them too, which
// sdk/testdata/state_files.json checks.
package userfile
