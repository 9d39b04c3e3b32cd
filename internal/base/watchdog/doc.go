// Package watchdog abandons calls that cannot be interrupted, such as system calls on a hung network
// mount. An abandoned call keeps its goroutine until it returns, and may still take effect.
package watchdog
