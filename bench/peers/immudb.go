package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/codenotary/immudb/embedded/logger"
	"github.com/codenotary/immudb/pkg/api/schema"
	"github.com/codenotary/immudb/pkg/auth"
	immudb "github.com/codenotary/immudb/pkg/client"
	gogrpc "google.golang.org/grpc"
	grpccredentials "google.golang.org/grpc/credentials"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	_ "github.com/scribe-ledger/scribe/bench/peers/protoconflict" // for immudb beside etcd
)

const (
	immudbDatabase = "peers"
	immudbWriter   = "writer"
	// immudbConcurrency replaces immudb's limit of 30 concurrent writes, above which it rejects them.
	immudbConcurrency = 2 * goCallers
)

// immudbSyncIntervals are the candidates for the time that immudb collects writes before it syncs
// and acknowledges them. It accepts whole milliseconds, and its default is 20.
var immudbSyncIntervals = []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond}

// createImmudbSecrets writes a signing key to keyFile, and draws the password of all users.
func (c *credentials) createImmudbSecrets(keyFile string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	c.verifierKey = &key.PublicKey
	c.token = "A1!" + rand.Text()[:20] // immudb requires a capital, a digit and a symbol.
	return os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600)
}

// openImmudb returns a client that checks the server's signatures. The caller must call closeImmudb.
func openImmudb(addr string, creds credentials, user, database string) (immudb.ImmuClient, error) {
	server, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	options := immudb.DefaultOptions().WithAddress(server.Addr().String()).WithPort(int(server.Port())).
		WithDialOptions([]gogrpc.DialOption{gogrpc.WithTransportCredentials(grpccredentials.NewTLS(creds.tls))})
	c := immudb.NewClient().WithOptions(options).WithServerSigningPubKey(creds.verifierKey).
		WithLogger(logger.NewSimpleLoggerWithLevel("immudb", os.Stderr, logger.LogError))
	ctx, cancel := context.WithTimeout(context.Background(), startTime)
	defer cancel()
	if err := c.OpenSession(ctx, []byte(user), []byte(creds.token), database); err != nil {
		return nil, err
	}
	state, err := c.CurrentState(ctx)
	if err != nil {
		closeImmudb(c)
		return nil, err
	}
	return c.WithStateService(&immudbPin{state: state}), nil
}

func closeImmudb(c immudb.ImmuClient) {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	c.CloseSession(ctx) // A session that stays open expires.
}

// An immudbPin keeps a client's last verified state in memory, as Scribe's clients do here. By
// default, immudb's client locks, reads and rewrites a file in every verified call.
type immudbPin struct {
	mu    sync.Mutex // held by the client for a whole verified call
	state *schema.ImmutableState
}

func (p *immudbPin) GetState(context.Context, string) (*schema.ImmutableState, error) {
	return p.state, nil
}

func (p *immudbPin) SetState(_ string, state *schema.ImmutableState) error {
	p.state = state
	return nil
}

func (p *immudbPin) CacheLock() error {
	p.mu.Lock()
	return nil
}

func (p *immudbPin) CacheUnlock() error {
	p.mu.Unlock()
	return nil
}

func (*immudbPin) SetServerIdentity(string) {}

// addImmudbWriter creates the database, and a user who may read and write it.
func addImmudbWriter(ctx context.Context, c *cluster) error {
	admin, err := openImmudb(c.addrs[0], c.credentials, auth.SysAdminUsername, immudb.DefaultDB)
	if err != nil {
		return err
	}
	defer closeImmudb(admin)
	_, err = admin.CreateDatabaseV2(ctx, immudbDatabase, &schema.DatabaseNullableSettings{
		MaxConcurrency: &schema.NullableUint32{Value: immudbConcurrency},
		SyncFrequency:  &schema.NullableMilliseconds{Value: 1}, // for the fill
	})
	if err != nil {
		return err
	}
	return admin.CreateUser(ctx, []byte(immudbWriter), []byte(c.token), auth.PermissionRW, immudbDatabase)
}

// tuneImmudb runs one window of the row with each sync interval, and keeps the fastest interval.
func (b *bench) tuneImmudb(ctx context.Context, r row) error {
	c := b.clusters["immudb"]
	var best time.Duration
	var bestRate float64
	for i, interval := range immudbSyncIntervals {
		if err := setImmudbSyncInterval(ctx, c, interval); err != nil {
			return err
		}
		l := r.load(b.Options)
		l.seed = calibrationSeed + uint64(i)
		s, err := b.measure(ctx, 0, r, c.name, l)
		if err != nil {
			return err
		}
		if s.errors > 0 {
			return fmt.Errorf("%d calls failed; first error: %s", s.errors, s.firstError)
		}
		fmt.Fprintf(b.Log, "immudb: %s reaches %.0f/s with a sync interval of %v\n", r.id(), s.rate(), interval)
		if s.rate() > bestRate {
			best, bestRate = interval, s.rate()
		}
	}
	fmt.Fprintf(b.Log, "immudb: %s uses a sync interval of %v\n", r.id(), best)
	return setImmudbSyncInterval(ctx, c, best)
}

func setImmudbSyncInterval(ctx context.Context, c *cluster, interval time.Duration) error {
	admin, err := openImmudb(c.addrs[0], c.credentials, auth.SysAdminUsername, immudb.DefaultDB)
	if err != nil {
		return err
	}
	defer closeImmudb(admin)
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	settings := &schema.DatabaseNullableSettings{SyncFrequency: &schema.NullableMilliseconds{Value: interval.Milliseconds()}}
	if _, err := admin.UpdateDatabaseV2(ctx, immudbDatabase, settings); err != nil {
		return err
	}
	// immudb reads the setting only when it loads the database.
	if _, err := admin.UnloadDatabase(ctx, &schema.UnloadDatabaseRequest{Database: immudbDatabase}); err != nil {
		return err
	}
	_, err = admin.LoadDatabase(ctx, &schema.LoadDatabaseRequest{Database: immudbDatabase})
	return err
}

// immudbFill writes each key in its own transaction. Batches would slow immudb's verified reads,
// which read and hash the key's whole transaction.
type immudbFill struct{}

func (immudbFill) run(l load) (outcome, error) {
	c, err := openImmudb(l.addrs[0], l.credentials, immudbWriter, immudbDatabase)
	if err != nil {
		return outcome{}, err
	}
	defer closeImmudb(c)
	began := time.Now()
	err = measure.Together(immudbConcurrency, immudbConcurrency, func(i int) error {
		w := newWork(l, i)
		for key := i; key < l.keys; key += immudbConcurrency {
			ctx, cancel := context.WithTimeout(context.Background(), callTime)
			_, err := c.Set(ctx, appendKey(nil, key), w.appendValue(nil, key))
			cancel()
			if err != nil {
				return err
			}
		}
		return nil
	})
	return outcome{ops: l.keys, elapsed: time.Since(began)}, err
}

func (goClients) connectImmudb(l *load, _ []string) (callOf func(op string, verifies bool) call, disconnect func(), _ error) {
	c, err := openImmudb(l.addrs[0], l.credentials, immudbWriter, immudbDatabase)
	if err != nil {
		return nil, nil, err
	}
	callOf = func(op string, verifies bool) call { return immudbCall(c, op, verifies) }
	return callOf, func() { closeImmudb(c) }, nil
}

func immudbCall(c immudb.ImmuClient, op string, verifies bool) call {
	read, write := c.Get, c.Set
	if verifies {
		read, write = c.VerifiedGet, c.VerifiedSet
	}
	return func(ctx context.Context, key string, value []byte) (int, error) {
		if op == "put" {
			_, err := write(ctx, []byte(key), value)
			return 0, err
		}
		entry, err := read(ctx, []byte(key))
		return len(entry.GetValue()), err
	}
}
