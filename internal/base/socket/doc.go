// Package socket reduces the cost of TCP connections. It limits the kernel's send buffer for slow
// readers, and reads and writes without notifying the Go scheduler of each system call. It also polls a
// connection that no goroutine reads.
//
// Package net's sockets never block, but the runtime treats each call on them as potentially
// blocking: it wakes its monitor thread in an idle process, and starts another thread if a write
// takes long because the kernel ran the receiver. For a server that handles one small message at a
// time, these wake-ups cost more than the message: without [Direct], a node spends about 40% more
// CPU time on a Get from one connection, and 13% more with 16 connections. Waiting, deadlines and Close
// are still handled by package net.
package socket
