package raft

import (
	"encoding/hex"
	"strings"
	"testing"
)

func TestMembershipHasVersion4OnlyWithRegions(t *testing.T) {
	const member = "01" + "0000000000000001" + "0000000000000007" + "01" + "0172" + "0168"
	for region, want := range map[string]string{
		"":   "03" + "0004" + member + "00",
		"eu": "04" + "0004" + member + "026575" + "00",
	} {
		m := Membership{Level: 4, Members: []Member{{ID: 1, Instance: 7, Role: Voter, RaftAddr: "r", HTTPAddr: "h", Region: region}}}
		b := AppendMembership(nil, m)
		if got := hex.EncodeToString(b); got != want {
			t.Errorf("region %q: %s, want %s", region, got, want)
		}
		if got, err := ParseMembership(b); err != nil || !got.Equal(m) {
			t.Errorf("region %q: read back as %+v, %v", region, got, err)
		}
	}
	for name, text := range map[string]string{
		"version 4 without a region": "04" + "0004" + member + "00" + "00",
		"version 3 without a level":  "03" + "0000" + member + "00",
		"a region of 64 bytes":       "04" + "0004" + member + "40" + strings.Repeat("61", 64) + "00",
	} {
		b, _ := hex.DecodeString(text)
		if _, err := ParseMembership(b); err == nil {
			t.Errorf("%s is read", name)
		}
	}
}
