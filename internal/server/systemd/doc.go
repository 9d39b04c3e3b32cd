// Package systemd tells systemd how the process is, as sd_notify(3) describes: started, its status, alive, and stopping.
//
// "Started" does not mean that the node serves. The first node of a cluster waits for the others, and whoever starts the nodes one
// after another must not wait with it. So a start ends when the node is ready or after a few seconds, and the status tells which.
//
// The watchdog is fed unless a loop stays in one step. A loop that waits for work, a leader or disk space is in no step.
//
// Start begins two goroutines, so that a slow status cannot starve the watchdog. Stop ends them.
package systemd
