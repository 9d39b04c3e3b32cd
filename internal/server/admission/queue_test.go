package admission

import (
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestScansStartInArrivalOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle, started := make(chan struct{}), make(chan int, 5)
		q := newQueue(func() { <-idle })
		for range 100 {
			q.Charge(maxRound) // so long that a round starts one scan on any machine
		}
		canceled, cancel := context.WithCancel(t.Context())
		for i, ctx := range []context.Context{t.Context(), canceled, t.Context(), t.Context()} {
			go func() {
				if err := q.Wait(ctx, 0); err == nil {
					started <- i
				} else if i != 1 || !errors.Is(err, context.Canceled) {
					t.Errorf("scan %d: %v", i, err)
				}
			}()
			synctest.Wait()
		}
		cancel()
		for n, want := range []int{0, 2, 3} {
			if synctest.Wait(); q.Len() != 3-n || q.IsOpen() || len(started) != 0 {
				t.Fatalf("before round %d: %d waiting, %d started, open %v", n, q.Len(), len(started), q.IsOpen())
			}
			idle <- struct{}{}
			if got := <-started; got != want {
				t.Fatalf("round %d started scan %d, want %d", n, got, want)
			}
		}
		if synctest.Wait(); !q.IsOpen() {
			t.Error("the empty queue is not open")
		}
	}) // fails if the dispatcher is still running
}

func TestQueueClosesAfterUnqueuedWork(t *testing.T) {
	q := NewQueue()
	if q.Charge(unqueuedWork - 1); !q.IsOpen() {
		t.Fatal("closed early")
	}
	if q.Charge(1); q.IsOpen() {
		t.Fatal("still open")
	}
}

func TestScansPerRound(t *testing.T) {
	const µs = time.Microsecond
	for _, c := range []struct {
		name           string
		round, typical time.Duration
		procs, want    int
	}{
		{"only scans", 500 * µs, 500 * µs, 2, 1},
		{"short scans", 5 * µs, 20 * µs, 2, 12},
		{"busy with writes", 4000 * µs, 100 * µs, 2, 20},
		{"paused process", time.Minute, 100 * µs, 2, 50},
		{"many processors", 5 * µs, 100 * µs, 64, 80},
		{"coarse clock", 0, 0, 1, 125},
	} {
		if got := scansPerRound(c.round, c.typical, c.procs); got != c.want {
			t.Errorf("%s: %d scans, want %d", c.name, got, c.want)
		}
	}
}

// A message on a socket is received after a few scans, however many are waiting.
func TestNetworkOvertakesScans(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	const scans, sender = 500, 100
	var finished atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	q := NewQueue()
	for range scans {
		running.Go(func() {
			if err := q.Wait(t.Context(), 0); err != nil {
				t.Error(err)
			}
			q.Charge(maxRound)
			if finished.Add(1) == sender {
				if _, err := socket.WriteTo([]byte{1}, socket.LocalAddr()); err != nil {
					t.Error(err)
					socket.Close()
				}
			}
		})
	}
	if _, err := socket.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if n := finished.Load() - sender; n > 20 {
		t.Errorf("%d scans ran before the message was received", n)
	}
}

// Scans that block do not keep later ones from starting.
func TestBlockedScansHoldNothing(t *testing.T) {
	q := NewQueue()
	var started, running sync.WaitGroup
	started.Add(200)
	for range 200 {
		running.Go(func() {
			if err := q.Wait(t.Context(), 0); err != nil {
				t.Error(err)
			}
			started.Done()
			started.Wait()
		})
	}
	running.Wait()
}
