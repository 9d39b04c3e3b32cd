package holdexpiry

import (
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A testBook is a ledger with one book, and a state file.
type testBook struct {
	*testing.T
	server *nodetest.Server
	c      *client.Client // verifies
	file   string
}

func startBook(t *testing.T, file string) *testBook {
	server := nodetest.Start(t, nodetest.ServerOptions{UsesPipes: true, KeyStore: objstore.NewMem(objstore.MemOptions{})})
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))
	rules := client.AccountRules{Records: "t/", Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR"}}}
	_, err := server.Client.SetAccountRules(t.Context(), rules)
	testkit.NoError(t, err)

	keys, err := server.Client.FetchVerifiers(t.Context())
	testkit.NoError(t, err)
	return &testBook{t, server, server.Connect(client.Options{Verifiers: keys}), file}
}

// connectAs creates an access key with a role, and returns its client.
func (b *testBook) connectAs(role string) *client.Client {
	key, err := b.c.AddKey(b.Context(), client.NewAccessKey{Name: role, Role: role})
	testkit.NoError(b, err)
	return b.server.Connect(client.Options{Key: key.GeneratedSecret})
}

func (b *testBook) reserve(key string, timeout time.Duration) {
	debit := client.TransferAdd{Key: "w/ann", Amount: big.NewInt(-5)}
	_, err := b.c.Reserve(b.Context(), client.Reservation{Key: key, Debit: debit, Timeout: timeout, Data: 1, Subject: "ann"})
	testkit.NoError(b, err)
}

// run makes one run, as a new process would. It compares the events, and the number of holds in the state.
func (b *testBook) run(want string, wantOpen int) {
	b.Helper()
	var events []string
	x, err := Open(b.c, Options{StateFile: b.file,
		Rewound: func() { events = append(events, "rewound") },
		Expired: func(key string, _ *client.TransferResult) error {
			events = append(events, key)
			return nil
		}})
	testkit.NoError(b, err)
	testkit.NoError(b, x.Run(b.Context()))

	if got, open := strings.Join(events, " "), len(x.state.Books["t/"].Open); got != want || open != wantOpen {
		b.Errorf("got %q with %d holds in the state, want %q with %d", got, open, want, wantOpen)
	}
}

func TestOnlyOverdueHoldsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBook(t, filepath.Join(t.TempDir(), "state"))
		b.reserve("t/\xff", 2*time.Second)
		b.reserve("t/captured", 2*time.Second)
		b.reserve("t/later", 5*time.Second)
		b.run("", 3)

		time.Sleep(3 * time.Second)
		_, err := b.c.Capture(t.Context(), client.Transfer{Key: "t/captured", Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(1)}}})
		testkit.NoError(t, err)
		b.run("t/\xff", 2)
		b.run("", 1)

		testkit.NoError(t, os.Remove(b.file))
		time.Sleep(3 * time.Second)
		b.run("t/later", 1)
		b.run("", 0)
	})
}

// The second ledger stands for a restored one, which has other entries or fewer at the state's position.
func TestStateOfAnotherHistoryIsRebuilt(t *testing.T) {
	for _, laterHolds := range []int{0, 5} {
		synctest.Test(t, func(t *testing.T) {
			lost := startBook(t, filepath.Join(t.TempDir(), "state"))
			lost.reserve("t/1", time.Second)
			lost.reserve("t/2", time.Second)
			lost.run("", 2)

			restored := startBook(t, lost.file)
			restored.reserve("t/3", time.Second)
			for i := range laterHolds {
				restored.reserve("t/1"+strings.Repeat("0", i), time.Hour)
			}
			time.Sleep(2 * time.Second)
			restored.run("rewound t/3", 1+laterHolds)
		})
	}
}

func TestHoldsOfAClosedTenantExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBook(t, filepath.Join(t.TempDir(), "state"))
		b.c = b.connectAs("admin")

		_, err := b.c.CreateTenant(t.Context(), "acme")
		testkit.NoError(t, err)
		_, err = b.c.SetAccountRules(t.Context(),
			client.AccountRules{Records: "acme/t/", Accounts: []client.AccountLine{{Prefix: "acme/w/", Unit: "EUR"}}})
		testkit.NoError(t, err)
		debit := client.TransferAdd{Key: "acme/w/ann", Amount: big.NewInt(-5)}
		_, err = b.c.Reserve(t.Context(), client.Reservation{Key: "acme/t/1", Debit: debit, Timeout: time.Second})
		testkit.NoError(t, err)
		_, err = b.c.CloseTenant(t.Context(), "acme")
		testkit.NoError(t, err)

		b.reserve("t/1", time.Second)
		time.Sleep(2 * time.Second)
		b.run("acme/t/1 t/1", 1)
	})
}

func TestKeyWithoutValuesLeavesTheStateAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBook(t, filepath.Join(t.TempDir(), "state"))
		b.c = b.connectAs("admin")
		b.reserve("t/1", time.Second)
		time.Sleep(2 * time.Second)

		x, err := Open(b.connectAs("auditor"), Options{StateFile: b.file})
		testkit.NoError(t, err)
		if err := x.Run(t.Context()); !errors.Is(err, errNoValues) {
			t.Errorf("an auditor's run gives %v", err)
		}
		b.run("t/1", 1)
	})
}

func TestWrongFileOrBookIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBook(t, filepath.Join(t.TempDir(), "state"))
		x, err := Open(b.c, Options{StateFile: b.file, Records: "other/"})
		testkit.NoError(t, err)
		if err := x.Run(t.Context()); !errors.Is(err, ErrNoBook) {
			t.Errorf("another book gives %v", err)
		}

		testkit.NoError(t, os.WriteFile(b.file, []byte(`{"keys":[]}`), 0o600))
		if _, err := Open(b.c, Options{StateFile: b.file}); err == nil {
			t.Error("a foreign file is overwritten")
		}
	})
}

func TestHoldStaysOpenAfterItsSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startBook(t, filepath.Join(t.TempDir(), "state"))
		b.reserve("t/1", time.Second)
		_, err := b.c.Increase(t.Context(), "t/1", "more", big.NewInt(2))
		testkit.NoError(t, err)
		_, err = b.c.Capture(t.Context(), client.Transfer{Key: "t/1", Hold: &client.HoldStep{Step: "part"},
			Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(3)}}})
		testkit.NoError(t, err)
		b.run("", 1)

		time.Sleep(2 * time.Second)
		b.run("t/1", 1)
		b.run("", 0)
	})
}

// addBook declares a book with one hold, which is overdue after a second.
func (b *testBook) addBook(name string) {
	rules := client.AccountRules{Records: name + "/t/", Accounts: []client.AccountLine{{Prefix: name + "/w/", Unit: "EUR"}}}
	_, err := b.c.SetAccountRules(b.Context(), rules)
	testkit.NoError(b, err)
	debit := client.TransferAdd{Key: name + "/w/ann", Amount: big.NewInt(-5)}
	_, err = b.c.Reserve(b.Context(), client.Reservation{Key: name + "/t/1", Debit: debit, Timeout: time.Second})
	testkit.NoError(b, err)
}

func TestBooksThatShareAListLoseNoHold(t *testing.T) {
	// Each case edits the state of five books, and reports whether the records must then be read again.
	for name, edit := range map[string]func(books map[string]*bookState) bool{
		"unchanged":    func(map[string]*bookState) bool { return false },
		"omitted book": func(books map[string]*bookState) bool { delete(books, "b/t/"); return true },
		"own position": func(books map[string]*bookState) bool {
			*books["b/t/"] = bookState{After: "2-0011223344556677", Open: map[holdKey]time.Time{}}
			return true
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := startBook(t, filepath.Join(t.TempDir(), "state"))
				for _, name := range strings.Fields("a b c d") {
					b.addBook(name)
				}
				b.run("", 0)

				// Only a new pass from the start removes this hold from the state.
				s, err := loadState(b.file)
				testkit.NoError(t, err)
				s.Books["t/"].Open[holdKey{"t/marker"}] = time.Now().Add(time.Hour)
				wantOpen := 1
				if isReadAgain := edit(s.Books); isReadAgain {
					wantOpen = 0
				}
				testkit.NoError(t, s.save(b.file))

				b.addBook("e")
				time.Sleep(2 * time.Second)
				b.run("a/t/1 b/t/1 c/t/1 d/t/1 e/t/1", wantOpen)
			})
		})
	}
}
