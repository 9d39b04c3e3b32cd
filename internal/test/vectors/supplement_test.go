package vectors

import (
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

var (
	byColorAndSize = define(1, "by-color", "c", "text", "n", "number")
	noneInClear    = index.Supplement{Exists: true}
	colorInClear   = index.Supplement{Exists: true, Clear: 1}
)

func (l *ledger) declare(s index.Supplement) *ledger {
	l.appendIndexEntry(tlog.OpPut, index.DeclarationKey(byColorAndSize.ID), nil).ContentType = s.ContentType()
	return l
}

// supplement appends a document after its single row in s. The value is encrypted unless the
// subject is empty.
func (l *ledger) supplement(s index.Supplement, key, value string, of subject) *ledger {
	v := index.Value{Bytes: []byte(value), IsEncrypted: of != ""}
	_, outcome := byColorAndSize.Tuples([]byte(key), &v)
	row := index.Row{Index: byColorAndSize.ID, Supplement: s, Key: []byte(key), Seq: l.size() + 1, IsEncrypted: v.IsEncrypted,
		Tuple: byColorAndSize.SupplementTuples(s, []byte(key), &v, outcome)[0]}
	if l.appendIndexEntry(tlog.OpPut, row.AppendKey(nil), nil); v.IsEncrypted {
		l.encrypt(key, of, 1, value, "application/json")
	} else {
		l.append(tlog.OpPut, key, []byte(value))
	}
	return l
}

// supplemented returns a ledger with a definition, a fence, the declaration of s at seq 2, and a
// green document at seq 4.
func supplemented(s index.Supplement) *ledger {
	return new(ledger).define(byColorAndSize, true).fence().declare(s).write(byColorAndSize, "d/a", `{"c":"green","n":1}`)
}

func (a answer) covering(s index.Supplement, uncovered string) answer {
	return a.changed(func(a *answer) { a.supplement, a.uncovered = s, uncovered })
}

func supplementVectors(s *suite) {
	ask := func(l *ledger, uncovered string) answer {
		return l.seal().query(byColorAndSize, "green").covering(noneInClear, uncovered)
	}
	with := func(key, value string) *ledger {
		return supplemented(noneInClear).supplement(noneInClear, key, value, "")
	}

	s.rule = "Index 8"
	s.acceptAnswer("complete answer", ask(supplemented(noneInClear), "0"))
	absent := ask(with("d/b", green), "0")
	s.acceptAnswer("later field is absent", absent)
	s.acceptAnswer("absent field is outside every range", absent.between("", "5"))
	s.acceptAnswer("page that ends at a row of the supplement", absent.paged(nil, index.Group(absent.l.entries[3].Key)))
	s.rejectFile("result of the supplement removed from the list", absent.file().with("records", absent.file().at("records").([]any)[1:]), "lists 1 records")
	s.rejectFile("result of the supplement without its flag", absent.file().without("supplement"), "lists 2 records")
	s.rejectFile("supplement is false", absent.file().with("supplement", false), "must be omitted")
	s.rejectFile("flag without a result", ask(supplemented(noneInClear), "0").file().with("supplement", true), "no row of the supplement")
	s.rejectAnswer("declaration removed", absent.hiding(2), "may have a newer version")
	s.rejectAnswer("row of the supplement removed", ask(with("d/b", green).supplement(noneInClear, "d/c", green, ""), "0").hiding(7), "may have more rows")
	s.acceptAnswer("declaration not shown", ask(supplemented(noneInClear).write(byColorAndSize, "d/b", `{"c":"blue","n":1}`), "").hiding(2).covering(index.Supplement{}, "0+"))
	s.rejectAnswer("replaced supplement", ask(with("d/b", green).declare(colorInClear), "0"), "no row of the supplement")
	secret := supplemented(colorInClear).supplement(colorInClear, "d/b", `{"c":"green","n":2}`, "alice").seal().query(byColorAndSize, "green")
	s.acceptAnswer("encrypted result", secret.covering(colorInClear, "0"))
	unflagged := supplemented(colorInClear).supplement(colorInClear, "d/b", green, "alice")
	unflagged.entries[5].Key[len(unflagged.entries[5].Key)-1] = 0
	s.rejectAnswer("row does not state that its value is encrypted", unflagged.seal().query(byColorAndSize, "green").covering(colorInClear, "0"), "is encrypted")

	s.rule = "Index 9"
	s.acceptAnswer("queried field is not in clear", secret.between("1", "").covering(colorInClear, "1"))
	s.acceptAnswer("encrypted document", ask(supplemented(noneInClear).supplement(noneInClear, "d/b", green, "alice"), "1"))
	wrongType := ask(with("d/b", `{"c":"green","n":"2"}`), "0")
	s.acceptAnswer("later field has another type", wrongType)
	s.acceptAnswer("queried field has another type", wrongType.between("1", "").covering(noneInClear, "1"))
	s.acceptAnswer("marker under another value", ask(with("d/b", `{"c":"red","n":"2"}`), "0").between("1", ""))
	s.acceptAnswer("query without values counts an absent first field", with("d/b", "{}").seal().query(byColorAndSize).covering(noneInClear, "1"))
	deleted := ask(with("d/b", "text").delete("d/b"), "0")
	s.acceptAnswer("marker of a deleted document", deleted)
	s.acceptAnswer("marker in a history", deleted.withHistory().covering(noneInClear, "1"))
	three := func() *ledger {
		return with("d/b", "text").supplement(noneInClear, "d/c", "text", "").supplement(noneInClear, "d/d", "text", "")
	}
	s.acceptAnswer("marker not shown", ask(three(), "2+").hiding(7))
	s.acceptAnswer("document of a marker not shown", ask(three(), "1+").hiding(8))
	long := "d/" + strings.Repeat("k", 4080)
	s.acceptAnswer("marker without a key", ask(with(long, green), "1"))
	s.acceptAnswer("document of a marker without a key not shown", ask(with(long, green).write(byColorAndSize, "d/z", `{"c":"blue","n":1}`), "0+").hiding(6))
	s.acceptAnswer("marker without a key of a deleted document", ask(with(long, green).delete(long), "0"))
	between := with(long, green).supplement(noneInClear, long+"2", green, "").supplement(noneInClear, long, green, "").delete(long)
	s.acceptAnswer("gap between markers without a key", ask(between, "0+").hiding(7))
}
