//go:build !darwin

package wiring

import (
	"os"
	"strings"
)

// bootID identifies this run of the kernel. It is empty if the system does not reveal it.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
