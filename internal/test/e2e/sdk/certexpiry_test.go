//go:build sdk

package sdk

import (
	"cmp"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// shortLifetime is how long a certificate lasts. A running driver needs a hundredth of it to connect.
const shortLifetime = 12 * time.Second

// A certLedger is a protected node that requires client certificates.
type certLedger struct {
	*ledgerReader
	node         *e2e.Process
	ca, verifier string
}

func startCertLedger(t *testing.T, env ...string) *certLedger {
	l := &certLedger{ca: e2e.NewCA(t)}
	e2e.IssueCert(t, l.ca, "node", "node", "127.0.0.1")
	o := e2e.TLSOptions(l.ca, "node")
	o.Env = append(env, "SCRIBE_TLS_CLIENT_CA_FILE="+l.file("ca.pem"))
	l.node = e2e.StartTLS(t, o)

	url := "https://" + l.node.Addr
	source, err := client.CredentialFiles{CA: l.file("ca.pem"), Cert: l.file("node.pem"), CertKey: l.file("node-key.pem")}.Open()
	testkit.NoError(t, err)
	admin := newLedgerReader(t, client.Options{Credentials: source}, url).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	l.ledgerReader = newLedgerReader(t, client.Options{Credentials: source, Key: admin}, url)

	code, key, errs := e2e.Run(t, []string{"SCRIBE_KEY=" + admin}, "scribe", "checkpoint", "--verifier-key", "--endpoint", url,
		"--ca-file", l.file("ca.pem"), "--cert-file", l.file("node.pem"), "--cert-key-file", l.file("node-key.pem"))
	if code != 0 {
		t.Fatal(errs)
	}
	l.verifier = strings.TrimSpace(key)
	return l
}

func (l *certLedger) file(name string) string { return filepath.Join(l.ca, name) }

// A certJob writes and watches with one short-lived certificate, which is its only credential.
type certJob struct {
	*session // of the writer
	ledger   *certLedger
	expires  time.Time

	watching    sync.WaitGroup
	watch       sdkRequest
	watched     []string
	watchAnswer sdkAnswer
}

// certJobOptions describe a job.
type certJobOptions struct {
	writeAddr, watchAddr string // the default is the node's
	entries              int    // how many the watch waits for
	verifies             bool   // a verifying watch also opens connections for its proofs
}

// startJob connects a writer, and starts a watch of its keys.
func (l *certLedger) startJob(t *testing.T, writer *driver, o certJobOptions) *certJob {
	j := &certJob{session: newSession(t, writer, l.node, l.ledgerReader), ledger: l}
	_, err := l.AddKey(t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: j.name, Role: "writer", Certificate: true}})
	testkit.NoError(t, err)

	// Starting a program can take long on a busy machine, so that precedes the certificate.
	watcher := writer.newDriver(t)
	watcher.open(nil, "https://"+l.node.Addr)
	writer.open(nil, "https://"+l.node.Addr)

	j.expires = j.issue(shortLifetime)
	options := sdkRequest{"ca_file": l.file("ca.pem"), "cert_file": j.bundle(), "key_file": j.bundle()}
	if o.verifies {
		options = options.with("verify", []string{l.verifier})
	}
	watcher.open(options, "https://"+cmp.Or(o.watchAddr, l.node.Addr))
	writer.open(options, "https://"+cmp.Or(o.writeAddr, l.node.Addr))

	j.watch = j.list("watch").with("from", uint64(0)).with("count", o.entries)
	j.watching.Go(func() { j.watched, j.watchAnswer = watcher.read(j.watch) })
	t.Cleanup(j.watching.Wait)
	return j
}

func (j *certJob) bundle() string { return j.ledger.file(j.name + "-bundle.pem") }

// issue replaces the job's key and certificate. As with Vault, both are in one file.
func (j *certJob) issue(lifetime time.Duration) (expires time.Time) {
	ca, err := certs.OpenAuthority(j.ledger.ca, time.Now())
	testkit.NoError(j.t, err)
	expires, err = ca.Issue(certs.Client, j.name, nil, lifetime, time.Now(), true)
	testkit.NoError(j.t, err)

	key, err := os.ReadFile(j.ledger.file(j.name + "-key.pem"))
	testkit.NoError(j.t, err)
	cert, err := os.ReadFile(j.ledger.file(j.name + ".pem"))
	testkit.NoError(j.t, err)
	testkit.NoError(j.t, os.Rename(e2e.SaveText(j.t, j.bundle()+".new", string(key)+string(cert)), j.bundle()))
	return expires.Truncate(time.Second)
}

// keepWriterConnected reads until the given time after the expiry, so that the writer does not close
// its connection as idle.
func (j *certJob) keepWriterConnected(afterExpiry time.Duration) {
	testkit.Await(j.t, "the time has passed", func() bool {
		j.call(j.on("get", "before"))
		return time.Since(j.expires) > afterExpiry
	})
}

// wantWatched checks that the watch has delivered each of its entries once.
func (j *certJob) wantWatched() {
	j.t.Helper()
	j.watching.Wait()
	if want := j.watch.correctResult(j.ledger.entries(j.t)); !slices.Equal(j.watched, want) {
		j.t.Errorf("%v: got %v, want %q", j.watch, j.watchAnswer, want)
	}
}

// sdkCertificateOutlived checks that without tls.close_expired_clients, open connections outlive their certificate.
func sdkCertificateOutlived(t *testing.T) {
	ledger := startCertLedger(t, "SCRIBE_TLS_CLOSE_EXPIRED_CLIENTS=false")
	newDriverGroup(t).run("outlives", func(t *testing.T, d *driver) {
		j := ledger.startJob(t, d, certJobOptions{entries: 2})
		j.write(j.put("before", "1"))

		j.keepWriterConnected(2 * time.Second) // A node that closes connections needs one second.
		j.write(j.put("after", "2"))
		j.wantWatched()
	})
}

// sdkCertificateExpired checks that by default, a node cuts a client off until it renews its
// certificate.
func sdkCertificateExpired(t *testing.T) {
	ledger := startCertLedger(t)
	newDriverGroup(t).run("cut-off", func(t *testing.T, d *driver) {
		relay := startMutingRelay(t, ledger.node.Addr)
		j := ledger.startJob(t, d, certJobOptions{watchAddr: relay.addr, entries: 3})
		j.write(j.put("before", "1"))

		j.keepWriterConnected(0)
		j.wantError(j.put("expired", "2"), "unavailable outcome_unknown")
		connections := relay.accepted.Load()
		testkit.Await(t, "the watch tries to reconnect", func() bool { return relay.accepted.Load() > connections })

		_, err := ledger.Put(t.Context(), j.prefix+"meanwhile", []byte("3"), client.PutOptions{})
		testkit.NoError(t, err)
		j.issue(time.Hour)
		j.write(j.put("after", "4"))
		j.wantWrites("before=1", "meanwhile=3", "after=4")
		j.wantWatched()
	})
}

// sdkCertificateRenewed checks that a client that renews its certificate loses and repeats nothing
// when its connections are closed. One of its writes is applied, and still lacks a response then.
func sdkCertificateRenewed(t *testing.T) {
	ledger := startCertLedger(t)
	newDriverGroup(t).run("continues", func(t *testing.T, d *driver) {
		relay := startMutingRelay(t, ledger.node.Addr)
		j := ledger.startJob(t, d, certJobOptions{writeAddr: relay.addr, entries: 3, verifies: true})
		j.write(j.put("before", "1"))

		relay.muteOpenConnections()
		var writing sync.WaitGroup
		defer writing.Wait()
		writing.Go(func() {
			if a := j.call(j.put("during", "2")); a.Kind != "" || time.Now().Before(j.expires) {
				t.Errorf("%v before the expiry, the write ended with %v", time.Until(j.expires), a)
			}
		})
		testkit.AwaitSuccess(t, func() error {
			_, err := ledger.Get(t.Context(), j.prefix+"during", client.GetOptions{})
			return err
		})
		j.issue(time.Hour)
		writing.Wait()

		j.write(j.put("after", "3"))
		j.wantWrites("before=1", "during=2", "after=3")
		j.wantWatched()
	})
}

// A mutingRelay forwards TCP connections, and can discard what the server sends on them.
type mutingRelay struct {
	addr            string
	accepted, muted atomic.Int64 // numbers of connections
}

func startMutingRelay(t *testing.T, target string) *mutingRelay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })

	r := &mutingRelay{addr: l.Addr().String()}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go r.forward(c, r.accepted.Add(1), target)
		}
	}()
	return r
}

func (r *mutingRelay) muteOpenConnections() { r.muted.Store(r.accepted.Load()) }

// forward serves the connection with the given number until either side closes it.
func (r *mutingRelay) forward(c net.Conn, number int64, target string) {
	defer c.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		io.Copy(server, c)
		server.Close()
	}()

	buf := make([]byte, 32<<10)
	for {
		n, err := server.Read(buf)
		if err != nil {
			return
		}
		if number > r.muted.Load() {
			c.Write(buf[:n])
		}
	}
}
