package httpapi_test

import (
	"fmt"
	"testing"
)

func TestErasedTagReplacesAnErasedValue(t *testing.T) {
	c := startNode(t)
	for _, key := range []string{"a", "b", "c", "d"} {
		c.put(key, "old", "ann")
	}
	c.admin(200, "erase", "ann")
	seq := func(key string) string { return c.want(410, "GET /v1/kv/"+key).Get("X-Scribe-Seq") }
	tag := func(key string) string { return `,"if_match":"` + seq(key) + `-erased"` }
	const bob = `,"subject":"bob"`

	// The tag covers only its own condition.
	c.want(409, batchOf(putOp("a", "new", bob+tag("a")), putOp("b", "old", bob+`,"if_match":`+seq("b")))).
		has("value_erased", seq("b")+"-erased", `"op_index":1`)
	c.want(409, "PUT /v1/kv/a new", of("bob"), fmt.Sprintf(`If-Match: "%s", "%s-erased"`, seq("a"), seq("b")))
	c.want(412, batchOf(putOp("a", "new", bob+tag("b"))))
	for _, invalid := range []string{`"1"`, `"-erased"`, `"01-erased"`, `"x-erased"`} {
		c.want(400, batchOf(putOp("a", "new", bob+`,"if_match":`+invalid)))
	}

	c.want(201, batchOf(putOp("a", "new", bob+tag("a")), `{"op":"delete","key":"b"`+tag("b")+`}`, `{"op":"check","key":"c"`+tag("c")+`}`))
	if got := c.stream("", []string{putOp("c", "new", bob+tag("c"))}); got != "ok" {
		t.Errorf("got %s", got)
	}
	c.want(201, "PUT /v1/kv/d new", of("bob"), fmt.Sprintf(`If-Match: "%s-erased", "%[1]s"`, seq("d")))
	c.wantList("GET /v1/range?start=a&end=e", "a=new@bob c=new@bob d=new@bob")
}

func TestCreatingAKeyThatWasErasedAndDeleted(t *testing.T) {
	c := startNode(t)
	c.put("a", "old", "ann")
	c.put("b", "old", "ann")
	c.put("c", "old", "bob")
	c.admin(200, "erase", "ann")
	const creates = "If-None-Match: *"
	c.want(412, "PUT /v1/kv/a new", creates)
	for _, key := range []string{"a", "b", "c"} {
		c.want(200, "DELETE /v1/kv/"+key)
	}
	c.want(409, "PUT /v1/kv/a old", creates).has("subject_required") // as in a repeated import
	c.want(201, "PUT /v1/kv/a new", creates, optsOut).lacks("encrypted")
	c.want(201, batchOf(putOp("b", "new", `,"if_none_match":"*","subject":"eve"`), putOp("c", "new", `,"if_none_match":"*"`)))
	c.wantList("GET /v1/range?start=a&end=d", "a=new b=new@eve c=new@bob")
}
