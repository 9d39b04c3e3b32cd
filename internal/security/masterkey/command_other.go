//go:build !unix

package masterkey

import "os/exec"

// killChildrenOnCancel does nothing without process groups, so only the program itself is killed.
func killChildrenOnCancel(*exec.Cmd) {}
