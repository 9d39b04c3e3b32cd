package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// evict uploads all segments and makes the node delete their files after verifying the objects.
func (d *demo) evict(ctx context.Context) error {
	if !d.opts.cold {
		return nil
	}
	before, err := d.localSegments()
	if err != nil {
		return err
	}
	began := time.Now()
	r, err := d.client.Tier(ctx, true)
	if err != nil {
		return fmt.Errorf("tier: %w", err)
	}
	took := time.Since(began)
	left, err := d.remainingSegments(ctx)
	switch {
	case err != nil:
		return err
	case len(before) == 0:
		return errors.New("tier: there are no segment files to upload")
	case len(left) > 0 || r.Waiting > 0:
		return fmt.Errorf("tier: %d of %d segment files remain (%s), and %d segments are not uploaded", len(left),
			len(before), strings.Join(left, ", "), r.Waiting)
	}
	s, err := d.client.TierStatus(ctx)
	if err != nil {
		return fmt.Errorf("tier status: %w", err)
	}
	d.addSummary("uploaded", "%d segments, %s, read back and verified, to %s in %s: %s", len(r.Uploaded),
		mib(int64(r.UploadedBytes)), s.Store, round(took), rate(int64(r.UploadedBytes), took))
	d.addSummary("deleted", "all %d local segment files; the following reads use the object store", len(before))
	return nil
}

// checkCold reports how much was read from the object store.
func (d *demo) checkCold(ctx context.Context) error {
	if !d.opts.cold {
		return nil
	}
	requests, err := d.readMetric(ctx, "scribe_tier_read_requests_total")
	if err != nil {
		return err
	}
	fetched, err := d.readMetric(ctx, "scribe_tier_read_bytes_total")
	if err != nil {
		return err
	}
	if requests == 0 {
		return errors.New("nothing was read from the store")
	}
	d.addSummary("from store", "%.0f range requests, %s", requests, mib(int64(fetched)))
	return nil
}

// goneWithin is how long a reader may keep an evicted file open.
const goneWithin = 5 * time.Second

// remainingSegments waits for evicted files to be deleted and lists the files that remain. An
// evicted file is deleted when its last reader closes.
func (d *demo) remainingSegments(ctx context.Context) ([]string, error) {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(goneWithin); ; {
		left, err := d.localSegments()
		if err != nil || len(left) == 0 || time.Now().After(end) {
			return left, err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// localSegments lists the segment files of the node.
func (d *demo) localSegments() (names []string, err error) {
	err = filepath.WalkDir(filepath.Join(d.node.dir, "segments"), func(path string, e fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".seg") {
			names = append(names, filepath.Base(path))
		}
		return err
	})
	return names, err
}

// readMetric returns the value of a metric that has no labels.
func (d *demo) readMetric(ctx context.Context, name string) (float64, error) {
	resp, err := d.get(ctx, "/metrics/prometheus")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if text, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return strconv.ParseFloat(text, 64)
		}
	}
	return 0, fmt.Errorf("the node has no metric %s", name)
}
