package httpapi_test

import "testing"

// A mistake in an index request is rejected, and not answered as a different request.
func TestMistypedIndexRequests(t *testing.T) {
	c := startIndexNode(t)
	c.want(201, `PUT /v1/kv/t/1 {"home":{"city":"New York"},"Price [EUR]":1}`)
	c.want(201, `PUT /v1/kv/t/2 {"home":{"city":"Oslo"},"a":{"b:time":1}}`)
	c.want(201, `PUT /v1/kv/t/3 {"home":{"city":"a+b"}}`)
	c.want(201, `PUT /v1/kv/t/4 {"home":{"city":"a b"}}`)
	c.addIndex("i", "t/", "home.city")

	t.Run("bound with a plus for a space", func(t *testing.T) {
		c := &indexCaller{c.Client, t, c.server, c.http, c.secret}
		c.want(400, "GET /v1/index/i?from=New+A&to=New+Z", "from=New%20A", "to=New%20Z")
		c.wantKeys("/v1/index/i?from=New+York", "t/2 t/4 t/3")
		c.wantKeys("/v1/index/i?from=New%2BYork", "t/2 t/4 t/3")
		c.wantKeys("/v1/index/i?from=O+x", "t/2 t/4 t/3")
		c.wantKeys("/v1/index/i?from=a+b", "t/3")
		c.want(201, `PUT /v1/kv/t/5 {"home":{"city":"z+1"}}`)
		c.wantKeys("/v1/index/i?from=z+2", "")
	})
	t.Run("value in another parameter", func(t *testing.T) {
		c := &indexCaller{c.Client, t, c.server, c.http, c.secret}
		for _, query := range []string{"home.city=Oslo", "eq[]=Oslo", "eq%5B0%5D=Oslo", "EQ=Oslo"} {
			c.want(400, "GET /v1/index/i?"+query, "one eq for each field")
		}
		c.wantKeys("/v1/index/i?eq=Oslo&_=1", "t/2")
	})
	t.Run("path in another syntax", func(t *testing.T) {
		c := &indexCaller{c.Client, t, c.server, c.http, c.secret}
		add := func(field string) string { return `POST /v1/admin/indexes {"name":"j","fields":[` + field + `]}` }
		for _, path := range []string{"items[0].sku", "tags[]", "items[*].sku", "items.*.sku", `$['a']`, "$"} {
			c.want(400, add(`{"path":"`+path+`"}`), "items.0.sku")
		}
		c.want(400, add(`{"path":"date:time"}`), `in \"type\"`)
		c.want(201, add(`{"path":"$.home.city"},{"path":"Price [EUR]"},{"path":"a.b:time","type":"text"}`), `"path":"home.city"`)
	})
}
