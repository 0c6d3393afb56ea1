package servercache

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// tikvSize is a size in TiKV's configuration: a number of bytes, or a string such as "3686MiB"
// (ReadableSize in components/tikv_util/src/config.rs). An unset size is 0.
type tikvSize int64

// UnmarshalJSON implements json.Unmarshaler.
func (s *tikvSize) UnmarshalJSON(b []byte) error {
	text := strings.Trim(string(b), `"`)
	if text == "null" {
		return nil
	}

	digits := strings.TrimRight(text, "KMGTPiB")
	shift, known := map[string]int{"": 0, "K": 10, "M": 20, "G": 30, "T": 40, "P": 50}[strings.TrimRight(text[len(digits):], "iB")]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || !known || n < 0 || n > math.MaxInt64>>shift {
		return fmt.Errorf("%.40q is not a size", text)
	}

	*s = tikvSize(n << shift)
	return nil
}

// requestStatus sends an HTTP request. It returns the response body even if the status is an error.
func requestStatus(s Server, method, path, with string) (string, error) {
	type httpResponse struct {
		Status int
		Body   string
	}
	response, err := reply.QueryRow[httpResponse](s, method, path, with)
	if err != nil {
		return "", err
	}

	body := strings.TrimSpace(response.Body)
	if response.Status != 200 {
		return body, fmt.Errorf("the server answers %s %s with status %d: %.300q", method, path, response.Status, body)
	}
	return body, nil
}

// readTiKV reads the state of the server's shared block cache.
func readTiKV(s Server) (Cache, error) {
	body, err := requestStatus(s, "GET", "/config", "")
	if err != nil {
		return Cache{}, err
	}
	var config struct {
		Limit   tikvSize `json:"memory-usage-limit"`
		Storage struct {
			Cache struct {
				Shared   *bool    `json:"shared"`
				Capacity tikvSize `json:"capacity"`
			} `json:"block-cache"`
		} `json:"storage"`
	}
	if err := json.Unmarshal([]byte(body), &config); err != nil {
		return Cache{}, fmt.Errorf("decode the server's configuration: %w", err)
	}
	cache := config.Storage.Cache
	if cache.Capacity == 0 || cache.Shared != nil && !*cache.Shared {
		return Cache{}, errors.New(
			"the server does not report a single shared block cache: set storage.block-cache.capacity and keep shared enabled")
	}
	c := Cache{Bytes: int64(cache.Capacity), Unit: 1}
	if config.Limit > 0 {
		// memory-usage-limit is fixed at startup. At 90% of it (memory-usage-high-water), TiKV may
		// reject Raft messages, regardless of the cgroup limit.
		c.MaxBytes = max(c.Bytes, int64(config.Limit)/10*9)
	}

	body, err = requestStatus(s, "GET", "/metrics", "tikv_engine_block_cache_size_bytes{")
	if err != nil {
		return Cache{}, err
	}

	// Each internal database reports the same shared cache. The metric is absent until TiKV first
	// collects it.
	for line := range strings.Lines(body) {
		_, value, _ := strings.Cut(line, "} ")
		used, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil || !(used >= 0 && used < 1<<62) {
			return Cache{}, errors.New("the block cache usage is not a number")
		}
		c.UsedBytes = max(c.UsedBytes, int64(used))
	}
	// Use at least 1, so that Full never counts the server's other memory as reusable for the cache.
	c.TouchedBytes = max(1, min(c.UsedBytes, c.Bytes))
	return c, nil
}

// setTiKV sets the size until the server restarts. Versions without the persist parameter
// (https://github.com/tikv/tikv/pull/15587) also write their configuration file. If that fails, as it
// does in a pod, the size still applies (update_config in src/server/status_server/mod.rs).
func setTiKV(s Server, bytes int64) error {
	body, err := requestStatus(s, "POST", "/config?persist=false", fmt.Sprintf(`{"storage.block-cache.capacity": "%dB"}`, bytes))
	if strings.HasPrefix(body, "config changed, but failed to persist") {
		return nil
	}
	return err
}
