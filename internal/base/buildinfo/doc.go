// Package buildinfo says what a program was built from: the version of the module, the commit and the Go version, as the go
// command notes them in every program. `go install …@version` notes the version, and a build in a checkout the commit too.
package buildinfo
