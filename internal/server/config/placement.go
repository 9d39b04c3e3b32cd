package config

import "strings"

// maxPlacements bounds the items of regions.placement: each may cost a read in every segment.
const maxPlacements = 256

// Kept returns the key prefixes whose segments region keeps locally; the empty prefix matches all
// keys. named is false if regions.placement does not mention the region.
func (r Regions) Kept(region string) (prefixes [][]byte, named bool) {
	for _, item := range r.Placement {
		name, prefix, _ := strings.Cut(item, "=")
		if name != region {
			continue
		}
		named = true
		if prefix != "" {
			prefixes = append(prefixes, []byte(strings.TrimSuffix(prefix, "*")))
		}
	}
	return prefixes, named
}

// placementValue is a list of region=prefix.
type placementValue struct{ listValue }

func (v placementValue) setText(s string) bool {
	var list []string
	if !(listValue{&list}).setText(s) || len(list) > maxPlacements {
		return false
	}
	for i, item := range list {
		region, prefix, ok := strings.Cut(item, "=")
		if !ok || !(regionValue{&region}).setText(region) || region == "" {
			return false
		}
		list[i] = region + "=" + strings.TrimSpace(prefix)
	}
	*v.p = list
	return true
}
func (v placementValue) describeValid() string {
	return `a list of at most 256 region=prefix items, such as "eu=*,us=orders/us/,ap=", where * keeps all segments and an empty prefix keeps none`
}

// minRegionRate leaves bandwidth beyond the heartbeats, and lets a segment chunk arrive before its
// request is retried.
const minRegionRate = 256 << 10

func (l *loader) checkRegionTraffic() error {
	r, t := &l.c.Regions, &l.c.Tier
	switch {
	case r.BytesPerSecond > 0 && r.BytesPerSecond < minRegionRate:
		return l.conflictError("is too low for a replica to catch up: use at least 256KiB, or 0 for no limit", "regions.bytes_per_second")
	case len(r.Placement) > 0 && (t.Backend == "none" || t.Private()):
		return l.conflictError("requires a store that all members share: set tier.backend to s3, or tier.dir to a shared directory", "regions.placement")
	}
	return nil
}
