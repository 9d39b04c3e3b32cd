package client

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

// TestMain runs every test twice: with small requests on the caller's goroutine, as by default, and
// with all requests through net/http, as behind a web proxy.
func TestMain(m *testing.M) {
	status := m.Run()
	if status != 0 || !isOnlyTesting() {
		os.Exit(status)
	}
	usesPool = false
	if status = m.Run(); status != 0 {
		fmt.Println("These tests failed only with all requests sent through net/http.")
	}
	os.Exit(status)
}

// isOnlyTesting reports whether go test was asked for nothing that must happen only once.
func isOnlyTesting() bool {
	for _, name := range []string{"test.bench", "test.fuzz", "test.list"} {
		if flag.Lookup(name).Value.String() != "" {
			return false
		}
	}
	return true
}
