package s3store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var _ objstore.Probing = (*Store)(nil)

// ProbeChecksum implements [objstore.Probing]. It sends a body with a valid signature and a wrong
// checksum.
func (s *Store) ProbeChecksum(ctx context.Context, key string) (bool, error) {
	if err := objstore.CheckKey(key); err != nil {
		return false, permanentError("put", key, err)
	}
	rctx, cancel := s.requestContext(ctx, 0)
	defer cancel()
	data := []byte("these bytes")
	_, err := s.client.PutObject(rctx, &s3.PutObjectInput{
		Bucket: s.bucket(), Key: s.fullKey(key), Body: requestBody{bytes.NewReader(data)},
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256, ChecksumSHA256: encodeChecksum(sha256.Sum256([]byte("others"))),
	}, payloadHash(sha256.Sum256(data)))
	if err == nil {
		return false, nil
	}
	if err = s.classifyError(ctx, "put", key, err); errors.Is(err, objstore.ErrMismatch) || !isStoreFailure(err) {
		return true, nil
	}
	return false, err
}

// isStoreFailure reports whether err is a failure of the store, as opposed to a rejection of the
// content.
func isStoreFailure(err error) bool {
	_, temporary := objstore.Temporary(err)
	return temporary || errors.Is(err, objstore.ErrAccessDenied) || errors.Is(err, objstore.ErrNoBucket) || errors.Is(err, objstore.ErrNoStore)
}

// PutInParts implements [objstore.Probing].
func (s *Store) PutInParts(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := objstore.CheckPut(key, body, opts); err != nil {
		return objstore.Object{}, permanentError("put", key, err)
	}
	o, err := s.putParts(ctx, key, body, opts)
	return o, replaceCause(err, errPrecondition, objstore.ErrExists)
}
