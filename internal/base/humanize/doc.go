// Package humanize writes keys, sizes and counts for people. Users' bytes stay text: nothing that it returns can steer a terminal.
package humanize
