package report

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// The ConfigMap keys of a report.
const (
	JSONKey = "report.json.gz"
	HTMLKey = "report.html.gz"
)

const (
	// maxPacked leaves space for the rest of the object within the API server's limit of 1 MiB.
	maxPacked = 900 << 10
	// maxUnpacked and maxParts limit the memory that decoding an untrusted ConfigMap can use.
	maxUnpacked = 64 << 20
	maxParts    = 250_000
)

// Pack returns the report as compressed JSON and HTML. whole is the complete report, and fits is a
// version that is small enough for a ConfigMap. If necessary, Pack repeatedly drops the second half of
// the targets, which modifies r.
func (r *Report) Pack(writePage func(*Report, io.Writer) error) (whole, fits map[string][]byte, err error) {
	z := gzip.NewWriter(nil) // reused, because it allocates almost a megabyte
	for {
		data, err := zip(z, func(w io.Writer) error { return json.NewEncoder(w).Encode(r) })
		if err != nil {
			return nil, nil, fmt.Errorf("pack JSON: %w", err)
		}

		page, err := zip(z, func(w io.Writer) error { return writePage(r, w) })
		if err != nil {
			return nil, nil, fmt.Errorf("pack page: %w", err)
		}

		fits = map[string][]byte{JSONKey: data, HTMLKey: page}
		if whole == nil {
			whole = fits
		}
		if len(data)+len(page) <= maxPacked {
			return whole, fits, nil
		}
		if len(r.Targets) < 2 {
			if len(r.Targets) == 0 || r.Targets[0].Steps == nil {
				return nil, nil, errors.New("the report is too large for a ConfigMap, even with a single target")
			}
			r.missing("Charts of %s: omitted to fit the report into a ConfigMap", r.Targets[0].Pod)
			r.Targets[0].Steps = nil
			continue
		}

		r.missing("%d of %d targets: omitted to fit the report into a ConfigMap", len(r.Targets)-len(r.Targets)/2, len(r.Targets))
		r.Targets = r.Targets[:len(r.Targets)/2]
	}
}

func zip(z *gzip.Writer, write func(io.Writer) error) ([]byte, error) {
	var b bytes.Buffer
	z.Reset(&b)
	if err := errors.Join(write(z), z.Close()); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// Open returns a reader that decompresses the value of a ConfigMap key.
func Open(data map[string][]byte, key string) (io.Reader, error) {
	packed, ok := data[key]
	if !ok {
		return nil, fmt.Errorf("key %q not found", key)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("unpack %s: %w", key, err)
	}
	return io.LimitReader(z, maxUnpacked+1), nil
}

// Unpack returns the decompressed value of a ConfigMap key.
func Unpack(data map[string][]byte, key string) ([]byte, error) {
	z, err := Open(data, key)
	if err != nil {
		return nil, err
	}

	out, err := io.ReadAll(z)
	if err != nil {
		return nil, fmt.Errorf("unpack %s: %w", key, err)
	}
	if len(out) > maxUnpacked {
		return nil, fmt.Errorf("unpack %s: the content is larger than %d MiB", key, maxUnpacked>>20)
	}
	return out, nil
}

// Read decodes a report from the data of a ConfigMap.
func Read(data map[string][]byte) (*Report, error) {
	return decode(data, func(r *Report) int { return r.Version })
}

// decode reads a stored report of either type and rejects one from a newer release.
func decode[T any](data map[string][]byte, versionOf func(*T) int) (*T, error) {
	text, err := Unpack(data, JSONKey)
	if err != nil {
		return nil, err
	}
	// Three bytes of JSON can be a whole Target in memory.
	if n := bytes.Count(text, []byte{','}); n > maxParts {
		return nil, fmt.Errorf("read report: the report has %d parts, but the maximum is %d", n, maxParts)
	}

	var r T
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	if v := versionOf(&r); v > version {
		return nil, newer(v)
	}
	return &r, nil
}

func newer(v int) error {
	return fmt.Errorf("the report has format version %d, but this program supports versions up to %d; upgrade it", v, version)
}
