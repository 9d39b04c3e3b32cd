package s3test

import (
	"bytes"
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

	cmd  *exec.Cmd
	log  *bytes.Buffer
	done chan struct{} // closed when the process has exited
}

const (
	startTries   = 5 // another process may take the chosen port first
	startTimeout = 30 * time.Second
)

// Start starts a server with empty buckets and stops it when the test ends. It fails the test on
// error.
func Start(t testing.TB) *Server {
	t.Helper()
	s, err := Run(VersityGW, t.TempDir(), 0)
	if err != nil {
		t.Fatalf("start S3 server: %v", err)
	}
	t.Cleanup(func() {
		s.Stop()
		if t.Failed() && s.log.Len() > 0 {
			t.Logf("S3 server output: %s", s.log)
		}
	})
	return s
}

// Run starts a server of the given kind with its data in the absolute path dir, and creates its
// buckets. Port 0 selects a free port.
func Run(kind, dir string, port int) (*Server, error) {
	binary, err := Binary(kind)
	if err != nil {
		return nil, err
	}
	data, versions := filepath.Join(dir, "data"), filepath.Join(dir, "versions")
	for _, d := range []string{data, versions} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return nil, err
		}
	}
	if port != 0 {
		return startServer(kind, binary, data, versions, port)
	}
	for range startTries {
		var s *Server
		if port, err = freePort(); err != nil {
			return nil, err
		}
		if s, err = startServer(kind, binary, data, versions, port); err == nil {
			return s, nil
		}
	}
	return nil, err
}

// startServer starts the server and waits until it responds.
func startServer(kind, binary, data, versions string, port int) (*Server, error) {
	s := &Server{
		Endpoint: fmt.Sprintf("http://127.0.0.1:%d", port), AccessKey: "scribe", SecretKey: "scribe-secret",
		Region: "us-east-1", Bucket: "scribe", LockedBucket: "scribe-locked",
		log: &bytes.Buffer{}, done: make(chan struct{}),
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	switch kind {
	case MinIO:
		s.cmd = exec.Command(binary, "server", "--address", address, "--quiet", data)
		s.cmd.Env = append(os.Environ(), testkit.NoMetadataService, "MINIO_ROOT_USER="+s.AccessKey, "MINIO_ROOT_PASSWORD="+s.SecretKey,
			// MINIO_CI_CD allows data on the root disk
			"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CI_CD=1")
	default:
		s.cmd = exec.Command(binary, "--port", address, "--region", s.Region, "--quiet", "--keep-alive",
			"posix", "--versioning-dir", versions, data)
		s.cmd.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+s.AccessKey, "ROOT_SECRET_KEY="+s.SecretKey, testkit.NoMetadataService)
	}
	s.cmd.Stdout, s.cmd.Stderr = s.log, s.log
	killWithParent(s.cmd)
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go func() { // owned by the Server; Stop waits for it
		defer close(s.done)
		_ = s.cmd.Wait() // it is killed by a signal
	}()
	if err := s.waitReady(); err != nil {
		s.Stop()
		return nil, fmt.Errorf("%w; server output: %s", err, s.log)
	}
	return s, nil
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
			return fmt.Errorf("the server exited: %w", err)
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
	return s.MakeBucket(ctx, s.LockedBucket, true)
}

// MakeBucket creates a bucket unless it already exists.
func (s *Server) MakeBucket(ctx context.Context, name string, locked bool) error {
	_, err := s.Client().CreateBucket(ctx, &s3.CreateBucketInput{
		Bucket: aws.String(name), ObjectLockEnabledForBucket: aws.Bool(locked),
	})
	var own *types.BucketAlreadyOwnedByYou
	var taken *types.BucketAlreadyExists
	if errors.As(err, &own) || errors.As(err, &taken) {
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

// Log returns the server's output. Call it only after the server has exited.
func (s *Server) Log() string { return s.log.String() }

// Stop kills the server and waits for it to exit. It may be called more than once.
func (s *Server) Stop() {
	_ = s.cmd.Process.Kill() // it may have exited already
	<-s.done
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
