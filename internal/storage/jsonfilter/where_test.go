package jsonfilter

import (
	"strings"
	"testing"
)

func TestWhere(t *testing.T) {
	const doc = `{"user": {"id": 42, "name":"J\u00fcrgen", "tags":["a","b"]}, "at":"10:30", "ok":true, "none":null, "empty":"",
		"big":12345678901234567891, "a*":1, "@this":2, "größe":3}`
	for _, c := range []struct {
		value, condition string
		want             bool
	}{
		{doc, "user.id:42", true}, {doc, "user.id:42.0", false}, {doc, "user.id:4", false}, {doc, "id:42", false},
		{doc, "user.name:Jürgen", true}, {doc, "user.tags.1:b", true}, {doc, "user.tags.0:b", false}, {doc, "at:10:30", true},
		{doc, "ok:true", true}, {doc, "none:null", true}, {doc, "missing:null", false}, {doc, "missing:", false}, {doc, "empty:", true},
		{doc, "big:12345678901234567891", true}, {doc, "big:12345678901234567890", false}, {doc, "größe:3", true},
		{doc, "us*.id:42", false}, {doc, "user.tags.#:2", false}, {doc, "user|id:42", false}, {doc, "a*:1", true}, {doc, "@this:2", true},
		{`{"id":"42"}`, "id:42", true}, {"\ufeff" + `{"id":42}`, "id:42", true},
		{`{"id":42`, "id:42", false}, {`log: {"id":42}`, "id:42", false}, {`"[42]"`, "0:42", false}, {``, "id:", false},
		{`[1,` + strings.Repeat("[", 1<<20), "0:1", false},
	} {
		field, err := ParseWhere(c.condition)
		if err != nil || (Set{field}).Test([]byte(c.value)).IsMatch() != c.want {
			t.Errorf("%s in %.30s: want %v; %v", c.condition, c.value, c.want, err)
		}
	}
	for _, condition := range []string{"", "id", "id=42", ":42", "user..id:42", ".id:42"} {
		if _, err := ParseWhere(condition); err == nil {
			t.Errorf("%q was accepted", condition)
		}
	}
}
