// Package folder provides an object store in a directory, whose operations have deadlines.
//
// A system call on a hung network mount cannot be interrupted. Each operation therefore runs on its
// own goroutine, which the caller abandons at a deadline. As with a request to S3 that times out, the
// operation may still take effect.
package folder
