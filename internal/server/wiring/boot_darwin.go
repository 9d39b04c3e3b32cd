package wiring

import "golang.org/x/sys/unix"

// bootID identifies this run of the kernel. It is empty if the system does not reveal it.
func bootID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}
