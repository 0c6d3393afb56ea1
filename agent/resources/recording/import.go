package recording

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Import writes the recording of the capture in a directory.
func Import(captureDir, recording string) error {
	ticks, ticksErr := readCapture[Tick](captureDir)
	steps, stepsErr := readCapture[Step](captureDir)
	if err := errors.Join(ticksErr, stepsErr); err != nil {
		return err
	}

	stepAt := map[int64]*Step{}
	for i := range steps {
		stepAt[steps[i].Time.UnixNano()] = &steps[i]
	}

	for i := range ticks {
		ticks[i].Step = stepAt[ticks[i].Snapshot.Time.UnixNano()]
	}

	reduce(ticks)
	var file bytes.Buffer
	out, _ := gzip.NewWriterLevel(&file, gzip.BestCompression) // the level is valid
	if err := errors.Join(write(out, ticks), out.Close()); err != nil {
		return err
	}
	return os.WriteFile(recording, file.Bytes(), 0o644)
}

// readCapture joins the files of successive agents.
func readCapture[T any](dir string) (all []T, _ error) {
	names, _ := filepath.Glob(filepath.Join(dir, captureName[T]("*")))
	if len(names) == 0 {
		return nil, fmt.Errorf("%q has no capture: run make recordings", dir)
	}

	for _, name := range names {
		rows, err := Read[T](name)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) { // no agent closes its capture
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}
