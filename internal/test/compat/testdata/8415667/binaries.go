// clients.sh adds this file to the release's end-to-end harness.

package e2e

// UseBinaries replaces Main, which would build the release's node.
func UseBinaries(dir string) { built = dir }
