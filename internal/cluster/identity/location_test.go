package identity

import (
	"errors"
	"testing"
)

func TestCheckCopy(t *testing.T) {
	was := Location{ClusterID: "a", Name: "production", RaftAddr: "10.0.0.1:9001", Host: "one", Seeds: "a:1 b:1"}
	moved := func(s *Start) { s.Now.RaftAddr, s.Now.Host = "10.0.0.2:9001", "two" }
	otherHost := func(s *Start) { s.Now.Host = "two" }
	otherPort := func(s *Start) { s.Now.RaftAddr = "10.0.0.1:9002" }
	renamed := func(s *Start) { s.Now.Name = "staging" }
	announced := func(s *Start) { s.FormerName = "production" }
	running := func(s *Start) { s.OriginalRuns = true }
	marked := func(s *Start) { s.Was.Original = was.RaftAddr }
	recovered := func(s *Start) { s.Now.ClusterID = "b" }
	unrecorded := func(s *Start) { s.Was.Name = "" }
	seeds := func(list string) func(*Start) {
		return func(s *Start) { s.Now.Seeds, s.Peers = list, []string{"c:1"} }
	}
	type edits = []func(*Start)
	for name, c := range map[string]struct {
		edits    edits
		rejected bool
	}{
		"restart":                      {nil, false},
		"move":                         {edits{moved}, false},
		"other seeds":                  {edits{moved, seeds("x:1 y:1")}, true},
		"other seeds in place":         {edits{otherPort, seeds("x:1 y:1")}, false},
		"other seeds, recovered":       {edits{moved, recovered, seeds("x:1")}, false},
		"one former seed":              {edits{moved, seeds("x:1 b:1")}, false},
		"a member as seed":             {edits{moved, seeds("x:1 c:1")}, false},
		"rename in place":              {edits{renamed, otherPort}, false},
		"announced rename":             {edits{moved, renamed, announced}, false},
		"no record":                    {edits{moved, renamed, unrecorded}, false},
		"other name":                   {edits{moved, renamed}, true},
		"other name, same address":     {edits{otherHost, renamed}, true},
		"original runs":                {edits{moved, running}, true},
		"original runs, announced":     {edits{moved, renamed, announced, running}, true},
		"original was seen earlier":    {edits{marked}, true},
		"recovered":                    {edits{moved, marked, recovered}, false},
		"recovered beside original":    {edits{moved, running, recovered}, false},
		"recovered under another name": {edits{moved, renamed, recovered}, false},
	} {
		s := Start{Was: was, Now: was}
		for _, edit := range c.edits {
			edit(&s)
		}
		if err := CheckCopy("data", s); errors.As(err, new(*RefusedError)) != c.rejected {
			t.Errorf("%s: %v", name, err)
		}
	}
}
