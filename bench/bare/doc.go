// Command bare is the baseline for the HTTP benchmarks: net/http and httprouter with a handler that
// only reads the body of a PUT, and responds to a GET with 256 bytes.
package main
