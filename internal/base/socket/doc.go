// Package socket makes TCP connections cheaper than package net has them: it bounds what the kernel keeps for a slow reader, and it reads
// and writes without telling the Go scheduler of each system call.
//
// The sockets of package net never block, but the runtime treats each call on them as one that may: in a process that was idle it wakes
// its monitor thread, and it starts another thread when a write has lasted while the kernel ran the receiver. For a server that answers
// one small message at a time, those wake-ups cost more than the message. Waiting, deadlines and Close stay those of package net.
package socket
