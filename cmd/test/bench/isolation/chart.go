package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"
)

// point is one second of a run.
type point struct {
	at               time.Time
	median, workRate float64
}

// chart draws the victim's latency above the neighbor's reads.
func chart(alone, exposed, throttled []point) []byte {
	const (
		left   = 50.0
		width  = 680.0
		height = 120.0
		bottom = 335.0
	)
	all := slices.Concat(alone, exposed, throttled)
	start := all[0].at
	length := all[len(all)-1].at.Sub(all[0].at)
	x := func(t time.Time) float64 { return left + width*t.Sub(start).Seconds()/length.Seconds() }
	var svg bytes.Buffer
	add := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	text := func(x, y float64, anchor string, content any) {
		add(`<text x="%.0f" y="%.0f" text-anchor="%s">%v</text>`, x, y, anchor, content)
	}
	panel := func(base float64, title, color string, value func(point) float64) {
		top := 0.0
		for _, p := range all {
			top = max(top, 100*math.Ceil(value(p)/100))
		}

		text(left+4, base-height-8, "start", title)
		for _, part := range []float64{0, 0.5, 1} {
			add(`<path d="M%v %vh%v" stroke="#ddd"/>`, left, base-part*height, width)
			text(left-6, base-part*height+4, "end", part*top)
		}

		var line []byte
		for _, p := range all {
			line = fmt.Appendf(line, "%.0f,%.1f ", x(p.at), base-height*value(p)/top)
		}
		add(`<polyline fill="none" stroke="%s" stroke-width="2" points="%s"/>`, color, line)
	}
	add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 750 365" font-family="sans-serif" font-size="13">`)
	add(`<rect width="750" height="365" fill="#fff"/>`)
	from := x(alone[len(alone)-1].at)
	to := x(exposed[len(exposed)-1].at)
	add(`<rect x="%.0f" width="%.0f" height="%v" fill="#eef6ee"/>`, to, left+width-to, bottom)
	text((left+from)/2, 18, "middle", "Alone")
	text((from+to)/2, 18, "middle", "Neighbor, with Report")
	text((to+left+width)/2, 18, "middle", "Neighbor, with Throttle")
	panel(175, "Median latency of the database (ms)", "#1f5fa8", func(p point) float64 { return p.median })
	panel(bottom, "Reads of the neighbor per second", "#b4500f", func(p point) float64 { return p.workRate })
	for t := time.Duration(0); t <= length; t += 20 * time.Second {
		text(x(start.Add(t)), bottom+20, "middle", fmt.Sprint(t.Seconds(), " s"))
	}

	add(`</svg>`)
	return svg.Bytes()
}
