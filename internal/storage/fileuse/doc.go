// Package fileuse knows which files of segments are in use, and which are obsolete. It does no I/O.
//
// A file becomes obsolete when its segment is merged, evicted or fetched. It may be removed once the manifest that does without it is
// durable, no reader holds it, and no staging has pinned its segment. A reader calls [Table.Hold] before it opens a file, and the
// ledger's compactor removes files only inside [Table.Collect]: so no file goes between a reader's Hold and Release.
package fileuse
