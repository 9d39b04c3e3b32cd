package postgres

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A Server has a temporary directory, and the default settings for durability.
type Server struct {
	URL string
	dir string
}

// Run runs a program of PostgreSQL, or one in PATH, and returns its output. It does not run as root.
func Run(ctx context.Context, input, program string, args ...string) (string, error) {
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + program); len(found) > 0 {
		program = found[len(found)-1]
	}
	if os.Getuid() == 0 {
		program, args = "/sbin/runuser", append([]string{"-u", "postgres", "--", program}, args...)
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Dir = strings.NewReader(input), "/"
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// Start starts the server with further options. The caller must call Stop, even after an error.
func (s *Server) Start(ctx context.Context, address, options string) (err error) {
	if s.dir, err = Run(ctx, "", "mktemp", "-d", "/tmp/scribe-postgres-XXXXXX"); err != nil {
		return err
	}
	s.URL = "postgres://test@" + address + "/postgres?sslmode=disable"
	if _, err := Run(ctx, "", "initdb", "-D", s.dir, "-U", "test", "-A", "trust", "-E", "UTF8", "--no-locale"); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(address)
	_, err = Run(ctx, "", "pg_ctl", "start", "-D", s.dir, "-l", filepath.Join(s.dir, "log"), "-o", "-k '' -h "+host+" -p "+port+" "+options)
	return err
}

// Query runs statements, and returns their rows as lines.
func (s *Server) Query(ctx context.Context, statements string) (string, error) {
	return Run(ctx, statements, "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", s.URL)
}

// Stop stops the server and deletes its directory.
func (s *Server) Stop() {
	if s.dir != "" {
		Run(context.Background(), "", "pg_ctl", "stop", "-D", s.dir, "-m", "immediate")
		os.RemoveAll(s.dir)
	}
}
