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

// ProbeChecksum implements [objstore.Probing]: it sends bytes under a signature that is right and a checksum that is not.
func (s *Store) ProbeChecksum(ctx context.Context, key string) (bool, error) {
	if err := objstore.CheckKey(key); err != nil {
		return false, invalid("put", key, err)
	}
	rctx, cancel := s.request(ctx, 0)
	defer cancel()
	data := []byte("these bytes")
	_, err := s.client.PutObject(rctx, &s3.PutObjectInput{
		Bucket: s.bucket(), Key: s.key(key), Body: sent{bytes.NewReader(data)},
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256, ChecksumSHA256: encoded(sha256.Sum256([]byte("others"))),
	}, payloadHash(sha256.Sum256(data)))
	if err == nil {
		return false, nil
	}
	if err = s.classify(ctx, "put", key, err); errors.Is(err, objstore.ErrMismatch) || !isTrouble(err) {
		return true, nil
	}
	return false, err
}

// isTrouble says whether a failure is about the store and not about what was sent.
func isTrouble(err error) bool {
	_, temporary := objstore.Temporary(err)
	return temporary || errors.Is(err, objstore.ErrRefused) || errors.Is(err, objstore.ErrNoBucket) || errors.Is(err, objstore.ErrNoStore)
}

// PutInParts implements [objstore.Probing].
func (s *Store) PutInParts(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := objstore.CheckPut(key, body, opts); err != nil {
		return objstore.Object{}, invalid("put", key, err)
	}
	o, err := s.putParts(ctx, key, body, opts)
	return o, because(err, errPrecondition, objstore.ErrExists)
}
