// Package s3test runs a real S3 server for tests, on a loopback port with its data in a test
// directory. The server is versitygw, pinned by internal/tools/go.mod, or optionally MinIO, pinned
// by internal/tools/minio/go.mod. The binary is built on demand, which takes a few minutes the
// first time. If it is unavailable, the test fails rather than skips.
package s3test
