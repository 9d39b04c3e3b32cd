package transport

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// appendOf returns an append from node 1 to node 2 with an entry of the given size.
func appendOf(index uint64, bytes int) raft.Message {
	m := heartbeat(1, 2, 0)
	m.Kind, m.Index, m.LogTerm = raft.MsgAppend, index-1, 1
	m.Entries = []raft.Entry{{Index: index, Term: 1, Kind: raft.EntryNormal, Data: make([]byte, bytes)}}
	return m
}

func dialOver(l *simLink) func(*Options) {
	return func(o *Options) { o.Dial = l.dial }
}

func connected(from *testNode, to uint64, c Class) func() bool {
	return func() bool { return from.peerTable()[to].stream(c).isConnected() }
}

// TestSmallMessagesPassLargeOnes checks that small messages and requests overtake large ones on the
// same link, and that the large ones arrive without a reconnect.
func TestSmallMessagesPassLargeOnes(t *testing.T) {
	l := &simLink{rate: 1 << 20, delay: 5 * time.Millisecond}
	b, a := start(t, 2, nil), start(t, 1, dialOver(l))
	introduce(a, b)
	testkit.Await(t, "the connection for entries is there", connected(a, 2, Entries))
	const large, small = 1 << 20, 50
	a.Send(appendOf(7, large))
	if !a.SendRequest(2, make([]byte, large)) {
		t.Fatal("cannot send")
	}
	for i := range uint64(small) {
		a.Send(heartbeat(1, 2, i))
		if !a.SendRequest(2, []byte{byte(i)}) {
			t.Fatal("cannot send")
		}
	}
	for i := range 2 * small {
		if g := b.inbox.next(t); len(g.message.Entries) > 0 || len(g.payload) > 1 {
			t.Fatalf("something large came after %d of %d small ones", i, 2*small)
		}
	}
	if g := b.inbox.next(t); len(g.message.Entries) != 1 {
		t.Fatalf("got %v, want the append", g.kind)
	}
	if g := b.inbox.next(t); len(g.payload) != large {
		t.Fatalf("got a request of %d bytes", len(g.payload))
	}
	for _, s := range a.peerTable()[2].streams {
		if got := s.connects.Load(); got != 1 {
			t.Errorf("%d connections for %s", got, s.class)
		}
	}
}

// TestSlowIsNotSilent checks that a frame on any connection may take arbitrarily long as long as
// bytes keep arriving.
func TestSlowIsNotSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const idle = 700 * time.Millisecond
		a, b := startOverPipes(t, func(o *Options) {
			o.IdleTimeout, o.Keepalive = idle, idle/5
			if o.ID == 1 {
				link := &simLink{rate: 150 << 10, connect: o.Dial}
				o.Dial = link.dial
			}
		})
		testkit.Await(t, "they are connected", connected(a, 2, Entries))
		const large = 300 << 10 // three idle timeouts
		a.Send(appendOf(7, large))
		if g := b.inbox.next(t); len(g.message.Entries) != 1 || len(g.message.Entries[0].Data) != large {
			t.Fatalf("got %+v", g)
		}
		if got := a.peerTable()[2].stream(Entries).connects.Load(); got != 1 {
			t.Errorf("it took %d connections", got)
		}
		closeAll(a, b)
	})
}

// TestAppendsKeepTheirOrder checks that appends of any size stay in order over a lossy,
// high-latency link. An early append would be rejected and force a resend of everything in flight.
func TestAppendsKeepTheirOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	l := &simLink{rate: 20 << 20, delay: 10 * time.Millisecond, loss: 0.01, again: 30 * time.Millisecond, rng: rng}
	b, a := start(t, 2, nil), start(t, 1, dialOver(l))
	introduce(a, b)
	testkit.Await(t, "the connection for entries is there", connected(a, 2, Entries))
	const n = 60
	for i := range uint64(n) {
		a.Send(appendOf(1+i, []int{0, 100, raft.LargeBytes, 200 << 10}[i%4]))
	}
	for i := range uint64(n) {
		if g := b.inbox.next(t); g.message.Index != i {
			t.Fatalf("got the append after entry %d, want the one after %d", g.message.Index, i)
		}
	}
}

// TestMovingIsReported checks that both sides report progress during a large frame, but not for
// small frames or after the sender's Messages connection has closed.
func TestMovingIsReported(t *testing.T) {
	var atA, atB atomic.Int64
	l := &simLink{rate: 1 << 20}
	b := start(t, 2, func(o *Options) { o.Moving = func(uint64) { atB.Add(1) } })
	a := start(t, 1, func(o *Options) { dialOver(l)(o); o.Moving = func(uint64) { atA.Add(1) } })
	introduce(a, b)
	testkit.Await(t, "all is connected", func() bool {
		return connected(a, 2, Entries)() && connected(a, 2, Messages)() && connected(b, 1, Messages)()
	})
	for i := range uint64(20) {
		a.Send(appendOf(1+i, 10))
		b.inbox.next(t)
	}
	if atA.Load()+atB.Load() > 0 {
		t.Error("progress reported for small frames")
	}
	a.Send(appendOf(30, 1<<20))
	b.inbox.next(t)
	if atA.Load() == 0 || atB.Load() == 0 {
		t.Errorf("%d signs at the sender, %d at the receiver", atA.Load(), atB.Load())
	}

	p := join(t, b, 9, Entries)
	before := atB.Load()
	frames := encode(t, p.out, frame{kindRequest, make([]byte, 1<<20)})
	for len(frames) > 0 { // each part is a separate read, spanning several intervals
		n := min(len(frames), 128<<10)
		if _, err := p.Write(frames[:n]); err != nil {
			t.Fatal(err)
		}
		frames = frames[n:]
		time.Sleep(20 * time.Millisecond)
	}
	b.inbox.next(t)
	if atB.Load() != before {
		t.Error("a sender without a connection for messages counts as alive")
	}
}
