package discovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// zone is a resolver with fixed records.
type zone map[string]string

func (z zone) LookupNetIP(_ context.Context, _, host string) (ips []netip.Addr, err error) {
	if z[host] == "" {
		return nil, &net.DNSError{Name: host, IsNotFound: host != "broken"}
	}
	for ip := range strings.FieldsSeq(z[host]) {
		ips = append(ips, netip.MustParseAddr(ip))
	}
	return ips, nil
}

func (z zone) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", []*net.SRV{{Target: "a.test.", Port: 5}, {Target: "."}}, nil
}

func TestListing(t *testing.T) {
	for names, want := range map[string]string{ // listed, aliases, unknown, blind
		"both":            "[127.0.0.2:9] [[::1]:9] [] false",
		"six:7":           "[[::1]:7] [] [] false",
		"_raft._tcp.test": "[a.test:5] [] [] false",
		"none":            "[] [] [none] true",
		"six none":        "[[::1]:9] [] [none] false",
		"six broken":      "[[::1]:9] [] [] true",
	} {
		f := &Finder{o: FinderOptions{DNS: strings.Fields(names), Bound: netip.MustParseAddrPort("127.0.0.1:9"),
			Resolver: zone{"both": "::1 ::ffff:127.0.0.2", "six": "::1"}}}
		f.metrics = newMetrics(f)
		l, aliases := f.buildListing(t.Context())
		if got := fmt.Sprint(l.Addrs, aliases, l.Unknown, l.Blind != ""); got != want {
			t.Errorf("%s: %s, want %s", names, got, want)
		}
	}
}

func TestRoutes(t *testing.T) {
	const both = net.FlagBroadcast | net.FlagMulticast
	links := []link{{1, net.FlagLoopback, netip.MustParsePrefix("127.0.0.1/8")}, {2, both, netip.MustParsePrefix("10.0.0.1/22")},
		{2, both, netip.MustParsePrefix("10.0.0.2/22")}, {3, both, netip.MustParsePrefix("10.1.0.1/32")}}
	for bound, want := range map[string]string{
		"127.0.0.2:1": "1 127.255.255.255, 1 239.1.1.1, ",
		"10.0.0.1:1":  "2 10.0.3.255, 2 239.1.1.1, ",
		"[::]:1":      "2 10.0.3.255, 2 239.1.1.1, 3 239.1.1.1, ",
	} {
		o, got := FinderOptions{Bound: netip.MustParseAddrPort(bound), Broadcast: true, Multicast: netip.MustParseAddr("239.1.1.1")}, ""
		for _, r := range o.beaconRoutes(links) {
			got += fmt.Sprintf("%d %s, ", r.index, r.to)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", bound, got, want)
		}
	}
}

// The context is canceled, so nothing is dialed even if the check is missing.
func TestLoopbackNodeDialsOnlyLoopback(t *testing.T) {
	f := &Finder{o: FinderOptions{Self: Card{Addr: "127.0.0.1:9"}, Bound: netip.MustParseAddrPort("127.0.0.1:9"),
		Resolver: zone{"192.0.2.1": "192.0.2.1"}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.dial(ctx, "192.0.2.1:9"); !errors.Is(err, errBeyondLoopback) {
		t.Fatal(err)
	}
}

func TestUnsavedStateIsNotAnnounced(t *testing.T) {
	self := Card{Addr: "127.0.0.1:9", Expect: 1, State: State{Instance: 1}}
	f, err := StartFinder(FinderOptions{Self: self, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	full := errors.New("disk full")
	_, err = f.Seek(t.Context(), Seeker{Save: func(State) error { return full }, Waits: func(string) {}})
	if f.Close(); !errors.Is(err, full) || f.core.Card().State != self.State {
		t.Fatalf("%v, and the card is %+v", err, f.core.Card())
	}
}

// No message that readMessage accepts can corrupt the core.
func FuzzMessage(f *testing.F) {
	f.Add([]byte(`{"card":{"raft_addr":"b:1","expect":2,"instance":"3","backs":"2","peers":["b:1"]}}`))
	f.Add([]byte(`{"card":{"raft_addr":"b:1","instance":"1","promise":{"by":"1","founders":[{"node_id":1,"raft_addr":"b:1","instance":"1"}]}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := readMessage(bytes.NewReader(data))
		if err != nil {
			return
		}
		core := NewCore(Card{Addr: "a:1", Expect: 2, State: State{Instance: 2}})
		core.List(0, Listing{})
		core.Called(0, m.Card)
		for now := time.Second; now < 6*time.Second; now += time.Second {
			for _, addr := range core.Due(now) {
				core.Answered(now, addr, m.Card)
			}
			if step := core.Next(now); step.Record != nil {
				core.Recorded(*step.Record)
			}
		}
		if own := core.Card(); own.Check() != nil {
			t.Fatalf("the node's own card is malformed: %+v", own)
		}
	})
}
