package main

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/codenotary/immudb/pkg/signer"
)

// The comparison is fair only if immudb's verified calls check the server's signature.
func TestImmudbCallsCheckSignatures(t *testing.T) {
	b := &bench{Options: Options{Keys: 1}.withDefaults(), dir: t.TempDir(), clusters: make(map[string]*cluster)}
	defer b.stop()
	if err := b.prepare(t.Context(), row{name: "go-verified-one-put", members: 1}, "immudb"); err != nil {
		t.Fatal(err)
	}
	server := b.clusters["immudb"]
	c, err := openImmudb(server.addrs[0], server.credentials, immudbWriter, immudbDatabase)
	if err != nil {
		t.Fatal(err)
	}
	defer closeImmudb(c)
	ops := []string{"put", "get"}
	for _, op := range ops {
		if _, err := immudbCall(c, op, true)(t.Context(), "key", []byte("value")); err != nil {
			t.Fatalf("%s with the server's key: %v", op, err)
		}
	}
	var other credentials
	if err := other.createImmudbSecrets(filepath.Join(b.dir, signingKeyFile)); err != nil {
		t.Fatal(err)
	}
	*server.verifierKey = *other.verifierKey // The client holds this pointer.
	for _, op := range ops {
		_, err := immudbCall(c, op, true)(t.Context(), "key", []byte("value"))
		if !errors.Is(err, signer.ErrKeyCannotBeVerified) {
			t.Errorf("%s with another key: %v", op, err)
		}
	}
}
