// Package s3test runs a real S3 server for tests, on a loopback port with its data in a test
// directory. The default is versitygw, which internal/tools/go.mod pins. It is built on demand,
// which takes a few minutes the first time. MinIO, SeaweedFS and Ceph must be on PATH. If a server
// is unavailable, the test fails rather than skips.
package s3test
