// Package jsonenc appends the strings, hashes and times of JSON responses to a buffer. A list
// spends much of its time here, so the loops handle a word at a time.
package jsonenc
