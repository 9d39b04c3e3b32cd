package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

import cryptorand "crypto/rand"

const (
	subjects    = 1000
	subjectKeys = 10 * subjects
)

var (
	subjectFlags = flag.NewFlagSet("subjects", flag.ExitOnError)
	erasedValues = subjectFlags.Uint("values", 1_000_000, "values of the largest subject to erase; 0 skips erasures")
	subjectValue = bytes.Repeat([]byte("0123456789"), 10)
)

// writeMasterKey returns the environment variable that gives a node a new master key.
func (l *lab) writeMasterKey() (string, error) {
	masterKey, masterFile := make([]byte, 32), filepath.Join(l.dir, "master.key")
	cryptorand.Read(masterKey)
	return "SCRIBE_ERASURE_MASTER_KEY_FILE=" + masterFile, os.WriteFile(masterFile, base64.StdEncoding.AppendEncode(nil, masterKey), 0o600)
}

func runSubjects(ctx context.Context, l *lab) error {
	masterKey, err := l.writeMasterKey()
	if err != nil {
		return err
	}
	g, err := l.startLedger(ctx, ledgerOptions{env: []string{masterKey}})
	if err != nil {
		return err
	}
	if _, err := timeErasure(ctx, g.plain, 1); err != nil { // so that requests must look for a status
		return err
	}
	if err := compareEncryption(l, g); err != nil || *erasedValues == 0 {
		return err
	}
	table := measure.NewTable(os.Stdout, "values of the subject", "erasure")
	for _, n := range []uint{1, max(*erasedValues/10, 1), *erasedValues} {
		took, err := timeErasure(ctx, g.plain, int(n))
		if err != nil {
			return err
		}
		table.Row(n, took)
	}
	return nil
}

func compareEncryption(l *lab, g *ledger) error {
	const fillers = 64
	if err := measure.Together(fillers, fillers, func(first int) (err error) {
		c := &conn{address: g.Address}
		defer c.close()
		for i := first; i < 2*subjectKeys && err == nil; i += fillers {
			err = requestValue(c, http.MethodPut, i%subjectKeys, i >= subjectKeys)
		}
		return err
	}); err != nil {
		return err
	}
	table := measure.NewTable(os.Stdout, "method", "connections", "requests/s, plain", "with a subject", "ratio")
	for _, method := range []string{http.MethodGet, http.MethodPut} {
		for _, callers := range []int{1, 256} {
			rates, err := measure.Rounds(l.rounds, []bool{false, true}, func(hasSubject bool) (float64, error) {
				return l.measureRate(g, callers, func(c *conn) error { return requestValue(c, method, rand.IntN(subjectKeys), hasSubject) })
			})
			if err != nil {
				return err
			}
			var ratios []float64
			for round, plain := range rates[0] {
				ratios = append(ratios, rates[1][round]/plain)
			}
			table.Row(method, callers, measure.Median(rates[0]), measure.Median(rates[1]), measure.Median(ratios))
		}
	}
	return nil
}

func requestValue(c *conn, method string, key int, hasSubject bool) (err error) {
	const head, body = "%s /v1/kv/%t/%d HTTP/1.1\r\nHost: localhost\r\n", "Content-Length: %d\r\n\r\n%s"
	var status int
	switch {
	case method == http.MethodGet:
		status, err = c.roundTrip(head+"\r\n", method, hasSubject, key)
	case hasSubject:
		status, err = c.roundTrip(head+"X-Scribe-Subject: customer-%d\r\n"+body, method, true, key, key%subjects, len(subjectValue), subjectValue)
	default:
		status, err = c.roundTrip(head+body, method, false, key, len(subjectValue), subjectValue)
	}
	if err != nil {
		return err
	}
	if status/100 != 2 {
		return fmt.Errorf("%s: status %d", method, status)
	}
	return nil
}

// timeErasure writes n values for a subject, and returns how long it takes to erase them.
func timeErasure(ctx context.Context, c *client.Client, n int) (_ time.Duration, err error) {
	name := fmt.Sprint("erased-", n)
	w := c.NewWriter(func(out client.Written) error { return out.Err })
	for i := 0; i < n && err == nil; i++ {
		err = w.Write(ctx, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(name, "/", i), Value: subjectValue, Subject: name})
	}
	if err != nil {
		return 0, err
	}
	if err := w.Flush(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = c.Erase(ctx, client.Subject{Name: name})
	return time.Since(began), err
}
