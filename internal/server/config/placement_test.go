package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestPlacementByRegion(t *testing.T) {
	c := mustLoad(t, nil, []string{"SCRIBE_TIER_DIR=/store", "SCRIBE_REGIONS_PLACEMENT=EU=*, us = Us/*,us=a=b,ap="}, "")
	for region, want := range map[string]string{"eu": `[""] true`, "us": `["Us/" "a=b"] true`, "ap": "[] true", "sa": "[] false", "": "[] false"} {
		if prefixes, named := c.Regions.Kept(region); fmt.Sprintf("%q %v", prefixes, named) != want {
			t.Errorf("region %q keeps %q, %v; want %s", region, prefixes, named, want)
		}
	}
}

func TestInvalidRegionTrafficSettings(t *testing.T) {
	for setting, want := range map[string]string{
		"PLACEMENT=eu": "region=prefix", "PLACEMENT==a": "region=prefix", "PLACEMENT=orders/=eu": "region=prefix",
		"PLACEMENT=eu=*": "tier.dir", "BYTES_PER_SECOND=100": "at least",
	} {
		if _, err := Load(nil, []string{"SCRIBE_REGIONS_" + setting}, fileOf("")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
