package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync/atomic"
)

// examplePath is where the exporter's tests keep a page with all metrics.
const examplePath = "exporter/testdata/metrics.golden"

// serve serves a page of metrics for as long as this program runs. Its counters grow with
// each scrape, as without that they have no rate.
func serve(path string) (address string, err error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("read the example: %w", err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("serve the example: %w", err)
	}

	var scrapes atomic.Int64
	go func() {
		// Without it the queries that need it fail.
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			_, _ = w.Write(grown(page, float64(scrapes.Add(1))))
		}))
	}()
	return l.Addr().String(), nil
}

var counter = regexp.MustCompile(`(?m)^(\w+_(?:total|bucket|sum|count)(?:\{.*\})?) (\S+)$`)

// grown returns a page with times the counts.
func grown(page []byte, times float64) []byte {
	return counter.ReplaceAllFunc(page, func(line []byte) []byte {
		parts := counter.FindSubmatch(line)
		n, err := strconv.ParseFloat(string(parts[2]), 64)
		if err != nil {
			return line
		}
		return fmt.Appendf(nil, "%s %v", parts[1], n*times)
	})
}
