// Package calljson has the JSON forms of the client's calls and results that the commands and the
// gateway share. Scripts depend on these forms, so they may only grow.
//
// One decoder reads all calls that users write, by these rules:
//   - A field's name matches in any letter case, and an unknown field is an error.
//   - A field that is repeated with a different value is an error. Null counts as a value.
//   - A json.RawMessage is the user's own document. Only its syntax is checked.
//   - An error names the line, the field, and the type that the field requires.
//
// The node has a stricter parser in package request, and stored records have a more lenient one in
// package transfer. All functions are safe for concurrent use.
package calljson
