package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// SampleInterval is the pause between two samples.
const SampleInterval = 50 * time.Millisecond

// PacketHits is the source that reads the kernel's count of packets affected by the active network faults.
// Every other source is the path of a file.
const PacketHits = "packet-hits"

// Sample is one reading. The value was read between Before and After, by the node's clock.
type Sample struct {
	Before time.Time `json:"before"`
	After  time.Time `json:"after"`
	Value  string    `json:"value"`
}

// handleSample streams samples of a source until the client disconnects.
func handleSample(w http.ResponseWriter, r *http.Request) {
	source := r.URL.Query().Get("source")
	read := func() (string, error) {
		b, err := os.ReadFile(source)
		return string(b), err
	}
	if source == PacketHits {
		counter, err := kerneltest.OpenHitCounter(kerneltest.Packets)
		if err != nil {
			fail(w, err)
			return
		}
		defer counter.Close()
		read = func() (string, error) {
			n, err := counter.Now()
			return strconv.FormatUint(n, 10), err
		}
	}

	for out := json.NewEncoder(w); r.Context().Err() == nil; time.Sleep(SampleInterval) {
		before := time.Now()
		value, err := read()
		if err != nil {
			fail(w, err)
			return
		}
		if out.Encode(Sample{before, time.Now(), value}) != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
	}
}

// Sample has the node read a source repeatedly and passes each reading to receive. It returns when ctx ends
// or the source cannot be read.
func (c *Client) Sample(ctx context.Context, source string, receive func(Sample)) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+"/sample?source="+url.QueryEscape(source), nil)
	if err != nil {
		return err
	}

	response, err := c.http.Do(request)
	if err != nil {
		return fmt.Errorf("sample %s: %w", source, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(response.Body) // the status is already an error
		return fmt.Errorf("sample %s: %s", source, strings.TrimSpace(string(message)))
	}

	for in := json.NewDecoder(response.Body); ; {
		var s Sample
		if err := in.Decode(&s); err != nil {
			return fmt.Errorf("sample %s: %w", source, err)
		}
		receive(s)
	}
}
