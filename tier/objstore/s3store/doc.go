// Package s3store implements [objstore.Store] for S3 and compatible servers. It is the only package
// that imports the AWS SDK.
//
// In addition to the objstore.Store guarantees:
//   - SDK retries are disabled. A request is repeated only as [Options.Retry] allows, and a part of
//     a multipart upload a few times. A write that is repeated succeeds if the stored object has its
//     content and metadata, even if another writer has stored the same object.
//   - A listing continues after a truncated page, even if that page is short or empty.
//   - Every request has a deadline of [Options.Timeout] plus the time to transfer its body at
//     [Options.MinBytesPerSecond].
//   - Bodies and parts are read twice, to hash them and to send them, instead of being buffered, so
//     an upload's memory use does not depend on the part size. The server rejects content that does
//     not match its Content-MD5 or the SHA-256 in the signature.
//   - Multipart uploads are used only after a probe has shown that they never overwrite.
//   - An object's SHA-256 is stored in its metadata, because S3 does not keep one for multipart
//     objects. It is the value that the uploader declared, so callers that depend on the content
//     must read it.
//   - In a versioned bucket, Delete removes all versions of an object. A delete marker would only
//     hide them, and Object Lock does not prevent delete markers.
//
// MinIO lists multipart uploads only by exact key and not by prefix, so Uploads finds nothing to
// sweep there. MinIO aborts abandoned uploads itself after a day.
//
// Every SDK error is converted to an [objstore.Error]. Errors are classified by status and code,
// never by text. A 404 without an S3 error code is not treated as a missing object.
//
// A [Store] owns its idle connections, which Close releases. Only Put starts goroutines, and it
// waits for them.
package s3store
