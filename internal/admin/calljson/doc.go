// Package calljson has the JSON forms of the client's calls and results that the commands and the
// gateway share. Scripts depend on these forms, so they may only grow. The package has no state.
package calljson
