package client

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
)

// isInconclusive reports whether err rejects a response without accusing the ledger.
func isInconclusive(err error) bool { return errors.Is(err, ErrInconclusive) && !Refused(err) }

func TestHonestLedgerIsNotAccused(t *testing.T) {
	f, c, _ := signedFake(t, Options{})
	ahead, _, _ := signedFake(t, Options{})
	ahead.grow("later", 2)
	c.SetPin(ahead.pinAt(uint64(len(ahead.all))))
	if err := verifyK1(t, c); !isInconclusive(err) || !errors.As(err, new(*RollbackError)) {
		t.Errorf("a server that is behind: %v", err)
	}

	c = f.client(Options{Verifiers: c.Verifiers()})
	f.failOver(func(c *sign.Change) { c.Former.Root = [32]byte{} })
	if err := verifyK1(t, c); !isInconclusive(err) || !strings.Contains(err.Error(), "restored") {
		t.Errorf("a restored ledger: %v", err)
	}
	f.signer.changes = nil
	if err := verifyK1(t, c); !Refused(err) {
		t.Errorf("an unknown key without an explanation: %v", err)
	}
}

func TestStrayStatementsAreRejected(t *testing.T) {
	for target, allowed := range map[string]Code{"/v1/kv/a": CodeKeyNotFound, "/verify/a": CodeKeyNotFound,
		"/v1/proof/index/i": CodeIndexNotFound, "/v1/proof/erasure/1": CodeSubjectNotFound, "/v1/proof/consistency": "",
		"/v1/proof/evidence": "", "/checkpoint?current=1": "", "/checkpoint/key/changes": "", "/tile/0/000": ""} {
		for _, code := range []Code{CodeKeyNotFound, CodeIndexNotFound, CodeSubjectNotFound, CodeAccessKeyNotFound, CodeErased} {
			err := (&call{target: target}).rejectStrayStatement(&Error{Code: code})
			if IsCode(err, code) != (code == allowed) || Refused(err) == (code == allowed) {
				t.Errorf("%s: %v", target, err)
			}
		}
	}
}

func TestNewerPageIsNotCalledAltered(t *testing.T) {
	current := len(strings.Fields(knownPages))
	tag := func(version int) string { return fmt.Sprintf(`"scribe-page" content="%d"`, version) }
	_, err := documentOf([]byte(strings.Replace(evidencePage, tag(current), tag(current+1), 1)))
	if !errors.Is(err, ErrClientTooOld) || Refused(err) {
		t.Errorf("a newer page: %v", err)
	}
	if _, err := documentOf([]byte(evidencePage + "altered")); !Refused(err) {
		t.Errorf("an altered page: %v", err)
	}
}
