package config

import (
	"io"
	"os"
)

// maxReadBytes exceeds every size that Load accepts, and fits the mount table of a large host.
const maxReadBytes = 8 * maxFileBytes

// ReadFile is the readFile function for Load outside tests. It is like os.ReadFile, but truncates a
// huge or endless file, which Load then rejects as too large.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxReadBytes))
}
