package objstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Locking is implemented by stores that can report whether they enforce retention of sealed
// objects.
type Locking interface {
	LockAvailable(ctx context.Context) (bool, error)
}

// Probing is implemented by stores whose server may not provide the Store guarantees. All other
// stores enforce the guarantees themselves.
type Probing interface {
	// PutInParts is like Put but always uses a multipart upload.
	PutInParts(ctx context.Context, key string, body Body, opts PutOptions) (Object, error)
}

// Preflight tests a store's capabilities using a few small objects under ScratchPrefix, which it
// then deletes. token is part of their keys and must be unique to the call. Sweep removes the objects
// of an interrupted call only if they match probeName.
//
// An error means that the store is unreachable, denied access or failed. A missing capability is not
// an error. Retries wait at least a second, because some stores allow only one write per second to a
// key. Preflight waits by calling sleep, or in real time if sleep is nil.
func Preflight(ctx context.Context, s Store, token string, wantLock bool, sleep func(context.Context, time.Duration) error,
) (Report, error) {
	p := preflight{s: s, retry: Retry{Tries: 4, Backoff: probeBackoff, Sleep: sleep}, dir: ScratchPrefix + token,
		report: Report{Store: s.Name(), LockWanted: wantLock}}
	err := CheckKey(p.dir + "/x")
	for _, step := range []func(context.Context) error{p.checkPuts, p.checkRanges, p.checkReplace, p.checkList, p.checkObjectLock} {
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

// ProbeParts reports whether put, which makes multipart uploads to s, never overwrites an object.
// token and the error are as for Preflight.
func ProbeParts(ctx context.Context, s Store, put Probing, token string) (bool, error) {
	p := preflight{s: s, retry: Retry{Tries: 4, Backoff: probeBackoff}, dir: ScratchPrefix + token}
	defer p.cleanup(ctx)
	return p.checkWriteOnce(ctx, "parts", put.PutInParts)
}

// ProbeOverwrite puts an existing object again, with its own content, and reports whether the store
// accepted that. It returns only temporary errors, which leave the question open.
func ProbeOverwrite(ctx context.Context, s Store, key string, content []byte) (bool, error) {
	// Without metadata of its own, a repeated put would take the existing object for its result.
	opts := PutOptions{Metadata: Metadata{"probe": rand.Text()}}
	_, err := s.Put(ctx, key, BytesBody(content), opts)
	if _, again := Temporary(err); again {
		return false, err
	}
	return err == nil, nil
}

// IgnoresConditions is like ProbeOverwrite, but reports false if the store fails.
func IgnoresConditions(ctx context.Context, s Store, key string, content []byte) bool {
	overwrites, _ := ProbeOverwrite(ctx, s, key, content)
	return overwrites
}

var probeBackoff = Backoff{Base: 2 * time.Second}

// preflight holds the state of one Preflight run. Only checkConcurrentPuts uses goroutines.
type preflight struct {
	s      Store
	retry  Retry
	dir    string
	keys   []string // keys that may have been created
	report Report
}

func (p *preflight) scratchKey(name string) string {
	key := p.dir + "/" + name
	p.keys = append(p.keys, key)
	return key
}

type putFunc func(context.Context, string, Body, PutOptions) (Object, error)

// checkPuts tests the store's puts. It is the first check, so its first put also checks that the
// store is reachable.
func (p *preflight) checkPuts(ctx context.Context) (err error) {
	p.report.ConditionalPuts, err = p.checkWriteOnce(ctx, "put", p.s.Put)
	return err
}

// checkWriteOnce reports whether a key can be put only once, both sequentially and concurrently.
func (p *preflight) checkWriteOnce(ctx context.Context, name string, put putFunc) (bool, error) {
	key, first := p.scratchKey(name), []byte("first")
	// Do not retry, so that an unreachable store is reported quickly.
	if _, err := put(ctx, key, BytesBody(first), PutOptions{}); err != nil {
		return false, err
	}
	err := p.retry.Do(ctx, func(ctx context.Context) error {
		_, err := put(ctx, key, BytesBody([]byte("second")), PutOptions{})
		return err
	})
	if _, again := Temporary(err); again || errors.Is(err, ErrAccessDenied) {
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
	return p.checkConcurrentPuts(ctx, name, put)
}

// checkConcurrentPuts puts one key concurrently and reports whether at most one put succeeds.
// Failures, such as conflicts between the puts, are ignored.
func (p *preflight) checkConcurrentPuts(ctx context.Context, name string, put putFunc) (bool, error) {
	const rounds, racers = 3, 4
	for round := range rounds {
		key := p.scratchKey(fmt.Sprintf("%s-race-%d", name, round))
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

func (p *preflight) checkRanges(ctx context.Context) error {
	data := make([]byte, 1000)
	for i := range data {
		data[i] = byte(i * i)
	}
	key := p.scratchKey("range")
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
	if _, again := Temporary(err); again {
		return err
	}
	p.report.Ranges = p.report.Ranges && errors.Is(err, ErrRange)
	return nil
}

func (p *preflight) checkReplace(ctx context.Context) error {
	key := p.scratchKey("replace")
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
	if errors.Is(err, ErrChanged) { // changed by an earlier attempt whose response was lost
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
	if _, again := Temporary(err); again {
		return err
	}
	p.report.Replaces = errors.Is(err, ErrChanged) && made != old.ETag
	return nil
}

func (p *preflight) checkList(ctx context.Context) error {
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

func (p *preflight) checkObjectLock(ctx context.Context) error {
	locking, ok := p.s.(Locking)
	if !ok || !p.report.LockWanted {
		return nil
	}
	return p.retry.Do(ctx, func(ctx context.Context) (err error) {
		p.report.ObjectLock, err = locking.LockAvailable(ctx)
		return err
	})
}

// cleanup deletes the scratch objects. A bucket's default retention may prevent that.
func (p *preflight) cleanup(ctx context.Context) {
	ctx, cancel := Cleanup(ctx)
	defer cancel()
	for _, key := range p.keys {
		if err := p.s.Delete(ctx, key); err != nil {
			p.report.Left = append(p.report.Left, key)
		}
	}
}
