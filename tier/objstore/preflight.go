package objstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Locking is a Store that can say whether it would honour the retention of sealed objects.
type Locking interface {
	LockAvailable(ctx context.Context) (bool, error)
}

// Probing is a Store over a server that may lack what the store promises. A Store that is none keeps its promises
// itself.
type Probing interface {
	// ProbeChecksum sends bytes under the SHA-256 of others, and says whether the server refused them.
	ProbeChecksum(ctx context.Context, key string) (refused bool, err error)
	// PutInParts is Put, by way of an upload in parts, however small the body.
	PutInParts(ctx context.Context, key string, body Body, opts PutOptions) (Object, error)
}

// Preflight finds out what a store can do, with a few small objects under ScratchPrefix, which it deletes. token goes
// into their keys, and must differ between those who may run it at once, and from call to call. An error means that the
// store could not be asked: it is not there, refuses access, or failed; a store that merely lacks something is no error.
// It pauses for a second and more between tries, since some stores take one write a second of a name.
func Preflight(ctx context.Context, s Store, token string, wantLock bool) (Report, error) {
	return PreflightIn(ctx, s, token, wantLock, nil)
}

// PreflightIn is Preflight in another time than the real one, which sleep lets pass; nil: the real one.
func PreflightIn(ctx context.Context, s Store, token string, wantLock bool, sleep func(context.Context, time.Duration) error,
) (Report, error) {
	p := preflight{s: s, retry: Retry{Tries: 4, Backoff: Backoff{Base: 2 * time.Second}, Sleep: sleep}, dir: ScratchPrefix + token, report: Report{Store: s.Name(), LockWanted: wantLock}}
	err := CheckKey(p.dir + "/x")
	for _, step := range []func(context.Context) error{p.puts, p.parts, p.checksums, p.ranges, p.replaces, p.lists, p.lock} {
		if err == nil {
			err = step(ctx)
		}
	}
	p.cleanup(ctx)
	if err != nil {
		return p.report, fmt.Errorf("%s cannot be used: %w", s.Name(), err)
	}
	return p.report, nil
}

// preflight is one run of it, in one goroutine but for race.
type preflight struct {
	s      Store
	retry  Retry
	dir    string
	keys   []string // what was put, or may have been
	report Report
}

func (p *preflight) key(name string) string {
	key := p.dir + "/" + name
	p.keys = append(p.keys, key)
	return key
}

type putFunc func(context.Context, string, Body, PutOptions) (Object, error)

// puts comes first: its first put finds out whether the store is there at all.
func (p *preflight) puts(ctx context.Context) (err error) {
	p.report.ConditionalPuts, err = p.onlyOnce(ctx, "put", p.s.Put)
	return err
}

func (p *preflight) parts(ctx context.Context) (err error) {
	probing, ok := p.s.(Probing)
	if !ok {
		p.report.ConditionalParts = p.report.ConditionalPuts
		return nil
	}
	p.report.ConditionalParts, err = p.onlyOnce(ctx, "parts", probing.PutInParts)
	return err
}

// onlyOnce says whether a key can be put once only: one after the other, and several at once.
func (p *preflight) onlyOnce(ctx context.Context, name string, put putFunc) (bool, error) {
	key, first := p.key(name), []byte("first")
	// Tried once: who waits for a store is to know soon that it is not there.
	if _, err := put(ctx, key, BytesBody(first), PutOptions{}); err != nil {
		return false, err
	}
	err := p.retry.Do(ctx, func(ctx context.Context) error {
		_, err := put(ctx, key, BytesBody([]byte("second")), PutOptions{})
		return err
	})
	if _, again := Temporary(err); again || errors.Is(err, ErrRefused) {
		return false, err
	}
	if !errors.Is(err, ErrExists) {
		return false, nil
	}
	var data []byte
	err = p.retry.Do(ctx, func(ctx context.Context) (err error) {
		data, _, err = ReadAll(ctx, p.s, key, 1<<10)
		return err
	})
	if err != nil || !bytes.Equal(data, first) {
		return false, err
	}
	return p.race(ctx, name, put)
}

// race puts one key several times at once. More than one success is one too many; what fails for another reason, a
// conflict with the others for one, proves nothing.
func (p *preflight) race(ctx context.Context, name string, put putFunc) (bool, error) {
	const rounds, racers = 3, 4
	for round := range rounds {
		key := p.key(fmt.Sprintf("%s-race-%d", name, round))
		var made [racers]bool
		var wg sync.WaitGroup
		for i := range racers {
			wg.Go(func() {
				_, err := put(ctx, key, BytesBody(fmt.Appendf(nil, "racer %d", i)), PutOptions{})
				made[i] = err == nil
			})
		}
		wg.Wait()
		winners := 0
		for _, won := range made {
			if won {
				winners++
			}
		}
		if winners > 1 {
			return false, nil
		}
	}
	return true, ctx.Err()
}

func (p *preflight) checksums(ctx context.Context) (err error) {
	probing, ok := p.s.(Probing)
	if !ok {
		p.report.Checksums = true
		return nil
	}
	key := p.key("checksum")
	return p.retry.Do(ctx, func(ctx context.Context) (err error) {
		p.report.Checksums, err = probing.ProbeChecksum(ctx, key)
		return err
	})
}

func (p *preflight) ranges(ctx context.Context) error {
	data := make([]byte, 1000)
	for i := range data {
		data[i] = byte(i * i)
	}
	key := p.key("range")
	err := p.retry.Do(ctx, func(ctx context.Context) error {
		_, _, err := PutSame(ctx, p.s, key, BytesBody(data), PutOptions{})
		return err
	})
	if err != nil {
		return err
	}
	readAt := func(b []byte, off int64) error {
		return p.retry.Do(ctx, func(ctx context.Context) error { return ReadAt(ctx, p.s, key, b, off) })
	}
	p.report.Ranges = true
	for _, r := range [][2]int64{{0, 1}, {17, 100}, {999, 1}, {0, 1000}} {
		got := make([]byte, r[1])
		err := readAt(got, r[0])
		if _, again := Temporary(err); again {
			return err
		}
		if err != nil || !bytes.Equal(got, data[r[0]:r[0]+r[1]]) {
			p.report.Ranges = false
		}
	}
	err = readAt(make([]byte, 10), 995)
	p.report.Ranges = p.report.Ranges && errors.Is(err, ErrRange)
	return nil
}

func (p *preflight) replaces(ctx context.Context) error {
	key := p.key("replace")
	var old, now Object
	err := p.retry.Do(ctx, func(ctx context.Context) (err error) {
		old, _, err = PutSame(ctx, p.s, key, BytesBody([]byte("old")), PutOptions{})
		return err
	})
	if err != nil {
		return err
	}
	replace := func(text string) error {
		return p.retry.Do(ctx, func(ctx context.Context) (err error) {
			now, err = p.s.Replace(ctx, key, BytesBody([]byte(text)), old.ETag, PutOptions{})
			return err
		})
	}
	err = replace("new")
	if errors.Is(err, ErrChanged) { // by an earlier try, whose answer was lost
		now, err = p.s.Head(ctx, key)
	}
	if _, again := Temporary(err); again {
		return err
	}
	if err != nil {
		return nil
	}
	made := now.ETag
	err = replace("lost")
	p.report.Replaces = errors.Is(err, ErrChanged) && made != old.ETag
	return nil
}

func (p *preflight) lists(ctx context.Context) error {
	var page Page
	err := p.retry.Do(ctx, func(ctx context.Context) (err error) {
		page, err = p.s.List(ctx, p.dir+"/", "", 0)
		return err
	})
	if err != nil {
		return err
	}
	for _, o := range page.Objects {
		if o.Key == p.dir+"/range" {
			p.report.Lists = o.Size == 1000
		}
	}
	return nil
}

func (p *preflight) lock(ctx context.Context) (err error) {
	if locking, ok := p.s.(Locking); ok && p.report.LockWanted {
		p.report.ObjectLock, err = locking.LockAvailable(ctx)
	}
	return err
}

// cleanup deletes what was put. A bucket may keep it by a retention of its own.
func (p *preflight) cleanup(ctx context.Context) {
	ctx, cancel := Cleanup(ctx)
	defer cancel()
	for _, key := range p.keys {
		if err := p.s.Delete(ctx, key); err != nil {
			p.report.Left = append(p.report.Left, key)
		}
	}
}
