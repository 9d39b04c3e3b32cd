package s3store_test

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestNewSecretUnderSameKeyID(t *testing.T) {
	s := open(t, options())
	for _, step := range []struct {
		secret string
		want   error
	}{{"former", objstore.ErrAccessDenied}, {server.SecretKey, nil}, {"later", objstore.ErrAccessDenied}} {
		s.SetCredentials(server.AccessKey, step.secret, "")
		// The signature must not escape these characters twice.
		_, err := s.Replace(t.Context(), "a=b+c@d", objstore.BytesBody([]byte("v")), "", objstore.PutOptions{})
		if !errors.Is(err, step.want) {
			t.Errorf("secret %q: %v, want %v", step.secret, err, step.want)
		}
	}
}
