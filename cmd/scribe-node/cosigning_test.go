package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// fakeWitness cosigns every checkpoint unless it is down.
type fakeWitness struct {
	id   []byte
	key  ed25519.PrivateKey
	down atomic.Bool
}

func newFakeWitness() *fakeWitness {
	w := &fakeWitness{key: ed25519.NewKeyFromSeed(bytes.Repeat([]byte{9}, ed25519.SeedSize))}
	id := sha256.Sum256(append([]byte("w.example\n\x04"), w.public()...))
	w.id = id[:4]
	return w
}

func (w *fakeWitness) public() []byte { return w.key.Public().(ed25519.PublicKey) }

func (w *fakeWitness) verifier() string {
	return fmt.Sprintf("w.example+%x+%s", w.id, base64.StdEncoding.EncodeToString(append([]byte{4}, w.public()...)))
}

func (w *fakeWitness) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	_, note, _ := bytes.Cut(body, []byte("\n\n"))
	text, _, ok := bytes.Cut(note, []byte("\n\n"))
	if w.down.Load() || err != nil || !ok {
		rw.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	now := uint64(time.Now().Unix())
	signed := append(fmt.Appendf(nil, "cosignature/v1\ntime %d\n", now), append(text, '\n')...)
	signature := binary.BigEndian.AppendUint64(w.id[:4:4], now)
	fmt.Fprintf(rw, "— w.example %s\n", base64.StdEncoding.EncodeToString(append(signature, ed25519.Sign(w.key, signed)...)))
}

// While a required witness is down, nothing new is published and the node reports why. Publishing
// resumes when it returns.
func TestRequiredWitness(t *testing.T) {
	t.Parallel()
	w, dir := newFakeWitness(), t.TempDir()
	w.down.Store(true)
	server := httptest.NewServer(w)
	defer server.Close()
	c := config.Default()
	c.Node.DataDir = filepath.Join(dir, "data")
	c.Network.ListenAddr, c.Network.RaftAddr = "127.0.0.1:0", "127.0.0.1:0"
	c.Witness = config.Witness{PolicyFile: filepath.Join(dir, "policy"), Timeout: 300 * time.Millisecond, Required: true}
	if err := os.WriteFile(c.Witness.PolicyFile, []byte("witness w "+w.verifier()+" "+server.URL+"\nquorum w\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	policy, err := witnessPolicy(c)
	if err != nil {
		t.Fatal(err)
	}
	a, err := listenAll(c)
	if err != nil {
		t.Fatal(err)
	}
	defer a.close()
	p := &process{config: c, logs: &logging{Logger: slog.New(slog.DiscardHandler)}, registry: prometheus.NewRegistry(), policy: policy}
	opts := nodeOptions(c, a, nil, prometheus.NewRegistry())
	if err := p.prepareSigning(&opts); err != nil {
		t.Fatal(err)
	}
	if err := p.openCosigning(&opts); err != nil {
		t.Fatal(err)
	}
	defer p.witnesses.close()
	if p.node, err = openConnected(opts, transport.Regions{}, a.raft, nil, nil, nil, nil); err != nil {
		t.Fatal(err)
	}
	defer p.node.close()
	p.witnesses.setLedger(p.node.Ledger())
	<-p.node.Ready()
	now := p.servingNode()
	if _, err := now.Write(t.Context(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("a")}}}); err != nil {
		t.Fatal(err)
	}
	if s, err := now.Covering(t.Context(), 1); err == nil {
		t.Errorf("served without a cosignature: %+v", s)
	}
	await := func(what string, holds func(s nodeapi.SigningStatus) bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		for !holds(now.SigningStatus()) {
			if backoff.Sleep(ctx, 10*time.Millisecond) != nil {
				t.Fatalf("%s: %+v", what, now.SigningStatus())
			}
		}
	}
	// A witness counts as silent only after several failures. The warning must outlast that change.
	await("a silent witness", func(s nodeapi.SigningStatus) bool {
		return strings.HasPrefix(s.Warning, "too few witnesses are cosigning")
	})
	await("a warning", func(s nodeapi.SigningStatus) bool {
		return strings.Contains(s.Warning, "no newer checkpoint is published: too few witnesses have signed: w has not signed") &&
			s.Shown == 0 && s.Signed == 1 && s.Witnesses[0].Cosigned == 0
	})
	w.down.Store(false)
	await("its cosignature", func(s nodeapi.SigningStatus) bool {
		return s.Warning == "" && s.Shown == 1 && s.Witnesses[0].Cosigned == 1 && s.Witnesses[0].Problem == ""
	})
	if _, err := policy.Open(now.Ledger().Signing().Shown.Note, now.SigningStatus().Keys...); err != nil {
		t.Error(err)
	}
}

// A policy for another log is rejected at startup if the configuration reveals the mismatch.
func TestPolicyOfAnotherLedger(t *testing.T) {
	c, other := config.Default(), ledgerKey(t, "example.com/other", 3)
	c.Witness.PolicyFile = filepath.Join(t.TempDir(), "policy")
	if err := os.WriteFile(c.Witness.PolicyFile, []byte("log "+other.Verifier()+"\nquorum none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Node.DataDir = filepath.Join(t.TempDir(), "none")
	if err := checkFiles(c); err != nil {
		t.Errorf("with unknown origin: %v", err)
	}
	c.Signing.Origin = "example.com/ledger"
	if err := checkFiles(c); err == nil || !strings.Contains(err.Error(), `policy:1: witness.policy_file: the policy is for the log "example.com/other"`) {
		t.Error(err)
	}
}
