//go:build scenario

package scenarios

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"
)

const (
	chartLeft   = 55
	chartWidth  = 680
	panelHeight = 90
	panelPitch  = 130
)

// drawChart returns an SVG image with one value per second of load, limit and latency.
func drawChart(start time.Time, answers []answer, limits []float64) []byte {
	load := make([]float64, len(limits))
	latency := make([]float64, len(limits))
	for _, a := range answers {
		if second := int((a.at.Sub(start) - a.latency).Seconds()); second >= 0 && second < len(limits) {
			load[second]++
			latency[second] = max(latency[second], float64(a.latency.Milliseconds()))
		}
	}

	var b bytes.Buffer
	fmt.Fprintln(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 760 410" font-family="sans-serif" font-size="12">`)
	fmt.Fprintln(&b, `<rect width="760" height="410" fill="white"/>`)
	drawPanel(&b, 0, "Load (statements per second)", "#57606a", load)
	drawPanel(&b, 1, "CPU limit (CPUs)", "#0969da", limits)
	drawPanel(&b, 2, "Highest latency in each second (ms)", "#cf222e", latency)
	for second := 0; second <= len(limits); second += 20 {
		fmt.Fprintf(&b, `<text x="%d" y="400" text-anchor="middle">%d s</text>`+"\n", chartLeft+chartWidth*second/len(limits), second)
	}

	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}

func drawPanel(w io.Writer, row int, title, color string, values []float64) {
	top := slices.Max(values)
	fmt.Fprintf(w, `<g transform="translate(%d %d)"><text y="-10" font-weight="bold">%s</text>`+"\n", chartLeft, 30+row*panelPitch, title)
	for i, label := range []float64{top, 0} {
		fmt.Fprintf(w, `<path d="M0 %dh%d" stroke="#d0d7de"/><text x="-6" y="%[1]d" dy="4" text-anchor="end">%[3]g</text>`+"\n",
			i*panelHeight, chartWidth, label)
	}
	fmt.Fprintf(w, `<path fill="none" stroke="%s" stroke-width="1.5" d="M0 %.1f`, color, panelHeight*(1-values[0]/top))
	for i, v := range values {
		fmt.Fprintf(w, "V%.1fH%.1f", panelHeight*(1-v/top), float64(chartWidth*(i+1))/float64(len(values)))
	}
	fmt.Fprintln(w, `"/></g>`)
}
