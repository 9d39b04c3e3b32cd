package model

import (
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/client"
)

// The tests in this file keep the scenarios in which seeds have found bugs.

// The first key in the new key store of a restored ledger is not a former owner's.
func TestEraseRightAfterRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, name := newWorld(t, 1, map[string]int{}), secretOf("ann")
		w.config.subjects = nil
		w.put()
		w.backUp()
		w.config.subjects = []string{name}
		w.restore()
		_, err := w.plain.Put(w.ctx, "v/1", nil, client.PutOptions{Subject: name})
		w.must(err)
		w.wait()
		_, err = w.plain.Erase(w.ctx, client.Subject{Name: name})
		w.must(err)
	})
}
