// Package reload keeps credentials current while their files are replaced. It compares contents,
// not modification times, so it also follows renames and the symlink swaps of Kubernetes. Contents
// that are invalid or still changing never replace those in use.
//
// The package starts no goroutines. A server polls a Watcher; other programs call a Value.
package reload
