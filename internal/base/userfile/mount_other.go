//go:build !linux && !darwin

package userfile

// isOnReadOnlyMount reports false, because these systems are not asked.
func isOnReadOnlyMount(string) bool { return false }
