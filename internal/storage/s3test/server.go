package s3test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Server is a running S3 server.
type Server struct {
	Endpoint             string // URL
	AccessKey, SecretKey string
	Region               string
	Bucket               string // has neither Object Lock nor versioning
	LockedBucket         string // has Object Lock, and therefore versioning

	kind, address string
	log           *testkit.Output
	cmd           *exec.Cmd     // the last process started, which serves S3
	done          chan struct{} // closed when that process has exited
	stops         []func()      // one per process
}

const (
	startTries   = 5 // another process may take the chosen port first
	startTimeout = 90 * time.Second
)

var errExited = errors.New("the server exited")

// Start starts a server with empty buckets and stops it when the test ends. It fails the test on
// error.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartKind(t, VersityGW)
}

// StartKind is like Start for a server of the given kind.
func StartKind(t testing.TB, kind string) *Server {
	t.Helper()
	s, err := Run(kind, t.TempDir(), 0)
	if err != nil {
		t.Fatalf("start S3 server: %v", err)
	}
	t.Cleanup(func() {
		s.Stop()
		if t.Failed() && s.Log() != "" {
			t.Logf("S3 server output: %s", s.log)
		}
	})
	return s
}

// Run starts a server of the given kind with its data in the absolute path dir, and creates its
// buckets. Port 0 selects a free port.
func Run(kind, dir string, port int) (s *Server, err error) {
	if launchers[kind] == nil {
		return nil, fmt.Errorf("s3test: unknown server %q", kind)
	}
	for _, d := range []string{"data", "versions"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			return nil, err
		}
	}
	if port != 0 {
		return startServer(kind, dir, port)
	}
	for range startTries {
		if port, err = freePort(); err != nil {
			return nil, err
		}
		if s, err = startServer(kind, dir, port); !errors.Is(err, errExited) {
			break
		}
	}
	return s, err
}

// startServer starts the server and waits until it responds.
func startServer(kind, dir string, port int) (*Server, error) {
	address := fmt.Sprintf("127.0.0.1:%d", port)
	s := &Server{
		Endpoint: "http://" + address, AccessKey: "scribe", SecretKey: "scribe-secret",
		Region: "us-east-1", Bucket: "scribe", LockedBucket: "scribe-locked",
		kind: kind, address: address, log: new(testkit.Output),
	}
	err := launchers[kind](s, dir)
	if err == nil {
		err = s.waitReady()
	}
	if err != nil {
		s.Stop()
		return nil, fmt.Errorf("%w; server output: %s", err, s.log)
	}
	return s, nil
}

// spawn starts a process that runs until Stop.
func (s *Server) spawn(env []string, program string, args ...string) error {
	cmd, done := exec.Command(program, args...), make(chan struct{})
	cmd.Env = append(append(os.Environ(), testkit.NoMetadataService), env...)
	cmd.Stdout, cmd.Stderr = s.log, s.log
	killWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { // owned by the Server; Stop waits for it
		defer close(done)
		_ = cmd.Wait() // it is killed by a signal
	}()
	s.cmd, s.done = cmd, done
	s.stops = append(s.stops, func() {
		_ = cmd.Process.Kill() // it may have exited already
		<-done
	})
	return nil
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// waitReady waits until the server responds, and creates the buckets.
func (s *Server) waitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		err := s.makeBuckets(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-s.done:
			return fmt.Errorf("%w: %w", errExited, err)
		case <-ctx.Done():
			return fmt.Errorf("not ready in %v: %w", startTimeout, err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (s *Server) makeBuckets(ctx context.Context) error {
	if err := s.MakeBucket(ctx, s.Bucket, false); err != nil {
		return err
	}
	if s.kind == SeaweedFS { // it accepts requests before it has a volume for their data
		in := &s3.PutObjectInput{Bucket: &s.Bucket, Key: aws.String("ready"), Body: strings.NewReader("ready")}
		if _, err := s.Client().PutObject(ctx, in); err != nil {
			return err
		}
	}
	return s.MakeBucket(ctx, s.LockedBucket, true)
}

// MakeBucket creates a bucket unless it already exists.
func (s *Server) MakeBucket(ctx context.Context, name string, locked bool) error {
	_, err := s.Client().CreateBucket(ctx, &s3.CreateBucketInput{
		Bucket: aws.String(name), ObjectLockEnabledForBucket: aws.Bool(locked),
	})
	if errors.As(err, new(*types.BucketAlreadyOwnedByYou)) || errors.As(err, new(*types.BucketAlreadyExists)) {
		return nil
	}
	return err
}

// Client returns a plain SDK client, for tests that bypass the store.
func (s *Server) Client() *s3.Client {
	return s3.New(s3.Options{
		Region: s.Region, BaseEndpoint: aws.String(s.Endpoint), UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(s.AccessKey, s.SecretKey, ""),
	})
}

// Stall sends SIGSTOP and waits until all of the server's threads have stopped. On a busy machine
// they could otherwise serve another request after the signal.
func (s *Server) Stall() error {
	if err := s.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	for {
		err := unix.Waitid(unix.P_PID, s.cmd.Process.Pid, nil, unix.WSTOPPED, nil)
		if err != unix.EINTR {
			return os.NewSyscallError("waitid", err)
		}
	}
}

// Resume ends a stall.
func (s *Server) Resume() error { return s.cmd.Process.Signal(syscall.SIGCONT) }

// Done returns a channel that is closed when the server process has exited.
func (s *Server) Done() <-chan struct{} { return s.done }

// Log returns the server's output.
func (s *Server) Log() string { return s.log.String() }

// Stop kills the server and waits for it to exit. It may be called more than once.
func (s *Server) Stop() {
	for _, stop := range s.stops {
		stop()
	}
}

// Environ returns the NAME=value settings that configure a node to use the server.
func (s *Server) Environ() []string {
	return []string{
		"SCRIBE_TIER_BACKEND=s3", "SCRIBE_TIER_S3_BUCKET=" + s.Bucket, "SCRIBE_TIER_S3_ENDPOINT=" + s.Endpoint,
		"SCRIBE_TIER_S3_REGION=" + s.Region, "SCRIBE_TIER_S3_PATH_STYLE=true", testkit.NoMetadataService,
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=" + s.AccessKey, "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=" + s.SecretKey,
	}
}

// String returns the server's connection details.
func (s *Server) String() string {
	return strings.Join([]string{
		"endpoint           " + s.Endpoint,
		"region             " + s.Region,
		"access key id      " + s.AccessKey,
		"secret access key  " + s.SecretKey,
		"bucket             " + s.Bucket,
		"with Object Lock   " + s.LockedBucket,
	}, "\n")
}
