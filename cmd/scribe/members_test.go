package main

import (
	"strings"
	"testing"
)

func TestMembersPrintsOneLineEach(t *testing.T) {
	c := tierServer(t, map[string]string{"GET /cluster/members": `{"members":[{"node_id":1,"liveness":"silent"}]}`}, 500, "")
	if _, out, stderr := c.run("members"); strings.Count(out, "\n") != 2 {
		t.Errorf("%q, %q", out, stderr)
	}
}
