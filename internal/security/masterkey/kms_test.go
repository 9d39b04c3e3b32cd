package masterkey

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A fakeKMS decrypts a ciphertext to itself. It identifies a key by the argument of keyText.
type fakeKMS struct {
	denied, hanging atomic.Int32
	calls           atomic.Int32
}

func (k *fakeKMS) decrypt(ctx context.Context, ciphertext []byte) ([]byte, error) {
	k.calls.Add(1)
	switch int32(ciphertext[0]) {
	case k.denied.Load():
		return nil, errors.New("AccessDenied")
	case k.hanging.Load():
		<-ctx.Done()
	}
	return ciphertext, ctx.Err()
}

// writeWrapped writes a comment, and then a wrapped line for each key.
func writeWrapped(t *testing.T, file string, fills ...byte) {
	text := "# keys\n"
	for _, fill := range fills {
		text += kmsPrefix + keyText(fill) + "\n"
	}
	testkit.NoError(t, os.WriteFile(file, []byte(text), 0o600))
}

func (k *fakeKMS) startSource(t *testing.T, o Options, fills ...byte) *Source {
	o.File, o.DecryptKMS = filepath.Join(t.TempDir(), "master.key"), k.decrypt
	writeWrapped(t, o.File, fills...)
	s, err := Open(o)
	testkit.NoError(t, err)
	t.Cleanup(s.Close)
	s.Await(t.Context())
	return s
}

func hasKey(s *Source, fill byte) bool {
	key, _ := subject.ParseMasterKeys([]byte(keyText(fill)))
	return s.Keys() != nil && s.Keys().HasAll(key)
}

func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestOneLineFailsAtStart(t *testing.T) {
	for _, c := range []struct {
		failing, working byte
		isHanging        bool
		want             string
	}{
		{1, 2, false, "line 2: AWS KMS has not decrypted the key: AccessDenied"},
		{2, 1, false, "line 3: AWS KMS has not decrypted the key: AccessDenied"},
		{1, 2, true, "line 2: AWS KMS has not decrypted the key: no response"},
	} {
		synctest.Test(t, func(t *testing.T) {
			kms := new(fakeKMS)
			fault := &kms.denied
			if c.isHanging {
				fault = &kms.hanging
			}
			fault.Store(int32(c.failing))
			s := kms.startSource(t, Options{}, 1, 2)
			advance(Timeout)
			wantError(t, s.Problem(), c.want)
			keys, hasFirst := s.Keys(), c.working == 1
			if !hasKey(s, c.working) || hasKey(s, 0) || keys.IsComplete() {
				t.Fatalf("%+v: got %v", c, keys)
			}
			if keys.CanWrap() != hasFirst || isFirstKey(keys, c.working) != hasFirst || s.IsFirstKeyFailing() == hasFirst {
				t.Errorf("%+v: the working key has the wrong role", c)
			}
			advance(time.Minute)
			if s.Keys() != keys {
				t.Errorf("%+v: a retry has published the same keys again", c)
			}
			fault.Store(0)
			advance(time.Minute)
			if s.Problem() != nil || !s.Keys().IsComplete() || !isFirstKey(s.Keys(), 1) {
				t.Errorf("%+v: after the outage: %v", c, s.Problem())
			}
		})
	}
}

func TestPartialReloadDropsNoKey(t *testing.T) {
	for _, failing := range []int32{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			kms := new(fakeKMS)
			s := kms.startSource(t, Options{}, 2, 3)
			kms.denied.Store(failing)
			writeWrapped(t, s.opts.File, 1, 2)
			testkit.NoError(t, s.Reload())
			s.Await(t.Context())
			wantError(t, s.Problem(), "AccessDenied")
			if !hasKey(s, 2) || !hasKey(s, 3) || s.Keys().CanWrap() != (failing == 2) {
				t.Errorf("while key %d fails: %v", failing, s.Keys())
			}
			kms.denied.Store(0)
			advance(time.Minute)
			if s.Problem() != nil || hasKey(s, 3) || !isFirstKey(s.Keys(), 1) {
				t.Errorf("after key %d has failed: %v, %v", failing, s.Keys(), s.Problem())
			}
		})
	}
}
