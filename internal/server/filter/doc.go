// Package filter says which entries a list or a watch wants: by prefix, operation and time, and by fields of JSON values.
//
// A [Filter] judges an entry in two steps, so that the values of entries that its record rules out need not be read:
//
//	if f.Record(&e.Record) && f.Value(e.Value) { … }
//
// The package is pure: no I/O, no clock, no goroutine.
package filter
