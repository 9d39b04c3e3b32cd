package main

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// A bar is one ratio in the chart.
type bar struct {
	label string
	ratio float64
}

var ratioPattern = regexp.MustCompile(`\*\*([0-9.]+)\*\* × (\w+)`)

// parseBars returns the ratios in the lines of the table, some of which may be from earlier runs.
func parseBars(table string) []bar {
	var bars []bar
	for line := range strings.Lines(table) {
		title, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " |")
		for _, m := range ratioPattern.FindAllStringSubmatch(line, -1) {
			ratio, _ := strconv.ParseFloat(m[1], 64) // the pattern admits only numbers
			bars = append(bars, bar{title + " / " + m[2], ratio})
		}
	}
	return bars
}

// chart draws a bar for each ratio in the table.
func chart(table string) []byte {
	const width, left, span, top, step = 860, 350, 380, 56, 28
	all, most := parseBars(table), 1.0
	for _, c := range all {
		most = max(most, c.ratio)
	}
	x := func(ratio float64) int { return left + int(span*ratio/most) }
	bottom := top + step*len(all)
	var out bytes.Buffer
	rect := func(x, y, w, h int, fill string) {
		fmt.Fprintf(&out, "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'/>\n", x, y, w, h, fill)
	}
	text := func(x, y int, anchor, words string) {
		fmt.Fprintf(&out, "<text x='%d' y='%d' text-anchor='%s'>%s</text>\n", x, y, anchor, words)
	}
	fmt.Fprintf(&out, "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' font-family='sans-serif' font-size='13'>\n", width, bottom+32)
	rect(0, 0, width, bottom+32, "white")
	text(width/2, 28, "middle", "Scribe's rate as a multiple of the peer's. Orange bars are slower than the peer.")
	for n := 0.0; n <= most; n += math.Ceil(most / 10) {
		rect(x(n), top-6, 1, bottom-top+6, "#ccc")
		text(x(n), bottom+18, "middle", fmt.Sprintf("%.0f×", n))
	}
	for i, c := range all {
		y, fill := top+step*i, "#3b7fc4"
		if c.ratio < 1 {
			fill = "#e69f3c"
		}
		text(left-10, y+14, "end", c.label)
		rect(left, y, x(c.ratio)-left, 18, fill)
		text(left+span+14, y+14, "start", fmt.Sprintf("%.2f", c.ratio))
	}
	out.WriteString("</svg>\n")
	return out.Bytes()
}
