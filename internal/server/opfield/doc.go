// Package opfield names the fields of a JSON operation, and decides which of its nulls count as
// omitted. The node and the commands have separate parsers, which share this rule.
//
// A program with one class for all operations sends its unset fields as null. JavaScript also sends
// NaN as null, so ignoring every null would remove the bound of an add. The package has no state.
package opfield
