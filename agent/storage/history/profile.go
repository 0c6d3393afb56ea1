package history

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const (
	profileKey = "day"
	// profileInterval can be long, because the stored steps replace most of what a kill loses.
	profileInterval = 30 * time.Minute
)

func (b batch) addDay(d trendbook.Day) error {
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(d)
	b.add(profileFile, d.From, records{profileKey: data.Bytes()})
	return err
}

// storedDays returns the profile of the week before a time, including all of that day.
func (a *Archive) storedDays(key string, at time.Time) (days []trendbook.Day, err error) {
	for _, f := range a.weekOf(key, at) {
		d, readErr := a.storedDay(f)
		err = cmp.Or(err, readErr)
		if d.Observed > 0 {
			days = append(days, d)
		}
	}
	return days, err
}

func (a *Archive) weekOf(key string, at time.Time) (files []file) {
	for age := range time.Duration(trendbook.ProfileDays) {
		files = append(files, fileAt(a.disk.dirOf(key), profileFile, at.Add(-age*day)))
	}
	slices.Reverse(files)
	return files
}

func (a *Archive) storedDay(f file) (d trendbook.Day, err error) {
	err = a.disk.read(f, func(key, value []byte) error {
		if string(key) != profileKey {
			return nil
		}
		if err := gob.NewDecoder(bytes.NewReader(value)).Decode(&d); err != nil {
			d = trendbook.Day{}
			return fmt.Errorf("%w: %v", errCorrupt, err)
		}
		return nil
	})
	return d, err
}

// completedDays is like storedDays, and adds the steps before the time that the profile lacks. They are from an agent
// that was killed, or from a release without profiles.
func (a *Archive) completedDays(key string, before time.Time) (days []trendbook.Day, err error) {
	for _, f := range a.weekOf(key, before) {
		d, readErr := a.storedDay(f)
		from := slices.MaxFunc([]time.Time{f.start, d.Until}, time.Time.Compare)
		to := slices.MinFunc([]time.Time{f.end(), before}, time.Time.Compare)
		steps, stepsErr := a.stepsBetween(key, from, to, true)
		err = cmp.Or(err, readErr, stepsErr)
		for i := range steps {
			d.Add(&steps[i])
		}
		if d.Observed > 0 {
			days = append(days, d)
		}
	}
	return days, err
}

// storeDays writes the days of a profile that have changed. Until it is restored, that would replace the stored ones.
func (w *writer) storeDays(x trendbook.Identity, now time.Time) error {
	r := w.restorations[stayOf(x)]
	if wait := r.daysDue.Sub(now); !r.done || wait > 0 && wait <= profileInterval {
		return nil
	}

	b := batch{dir: w.disk.dirOf(x.Key), files: map[file]records{}}
	days := w.cfg.Book.Days(x.ID)
	stored := r.daysStored
	for i, d := range days {
		if d.Observed > 0 && (d.Until.After(r.daysStored) || i == len(days)-1) {
			if err := b.addDay(d); err != nil {
				return err
			}
			stored = d.Until
		}
	}

	if len(b.files) == 0 || w.catalog.get(b.dir).Key == "" { // the first step creates the directory
		return nil
	}
	if err := w.writeFiles(b); err != nil {
		return err
	}

	r.daysStored = stored
	r.daysDue = now.Add(profileInterval)
	return nil
}
