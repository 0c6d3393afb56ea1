package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

const (
	// ProfilesFile is the state file of the weekly usage profiles.
	ProfilesFile = "profiles"
	// profileSaveInterval is how often profiles are saved. A crash loses at most this much data.
	profileSaveInterval = 5 * time.Minute
	// adviseEvery is how often advice is recomputed. Advice changes slowly, because it uses a week of
	// data, and is expensive, because it compares all pairs of instances.
	adviseEvery = 10 * time.Minute
)

// Profiles records the usage of each instance by hour of the week, and keeps it across restarts.
type Profiles struct {
	book *profile.Book
	path string
	// note describes a failure to load the file.
	note []string
	// advice is indexed by instance ID, and advised is when it was computed. Only the tick goroutine
	// uses them.
	advice  map[string]*state.Advice
	advised time.Time
	// weekly is refreshed with advice.
	weekly map[string][]uint32
}

// OpenProfiles loads the saved profiles. A corrupted file is set aside and reported in Notes.
func OpenProfiles(stateDir string, log *slog.Logger) *Profiles {
	p := &Profiles{book: profile.NewBook(), path: filepath.Join(stateDir, ProfilesFile)}

	book, err := host.DecodeState("the profile file", p.path, profile.Decode)
	if err == nil {
		p.book = cmp.Or(book, p.book)
		return p
	}

	p.note = []string{fmt.Sprintf("instance profiles were reset: %s", units.OneLine(err))}
	log.Error("cannot load the saved profiles", "component", "profile", "err", err)
	return p
}

// Book returns the profiles.
func (p *Profiles) Book() *profile.Book { return p.book }

// Notes describes a failure to load the profiles.
func (p *Profiles) Notes() []string { return p.note }

// Run saves the profiles every few minutes and when ctx ends, together with the files that depend on them. It logs only
// the first of consecutive failures.
func (p *Profiles) Run(ctx context.Context, log *slog.Logger, saveMore ...func() error) {
	t := time.NewTicker(profileSaveInterval)
	defer t.Stop()
	for failed := false; ; {
		select {
		case <-ctx.Done():
		case <-t.C:
		}

		err := p.Save()
		for _, save := range saveMore {
			err = errors.Join(err, save())
		}

		if err != nil && !failed {
			log.Warn("cannot save the profiles", "component", "profile", "err", err)
		}
		failed = err != nil
		if ctx.Err() != nil {
			return
		}
	}
}

// Save writes the profiles to their state file.
func (p *Profiles) Save() error {
	data, err := p.book.Encode()
	if err != nil {
		return err
	}
	return host.WriteState(p.path, data)
}

// Report adds a snapshot to the profiles, and their advice to the snapshot.
func (p *Profiles) Report(next *state.Snapshot) {
	p.book.Add(next)
	if next.Time.Sub(p.advised).Abs() >= adviseEvery {
		p.advised = next.Time
		p.advice = map[string]*state.Advice{}
		p.weekly = map[string][]uint32{}
		for i := range next.Instances {
			if in := &next.Instances[i]; !in.MonitoredOnly() {
				p.weekly[in.ID] = p.book.WeeklyCPU(in.ID)
			}
		}

		for _, x := range p.book.Advise(Subjects(next), "", false) {
			a := p.advice[x.Instance]
			if a == nil {
				a = &state.Advice{}
				p.advice[x.Instance] = a
			}

			switch {
			case x.Kind == profile.Partner:
				a.Partner = x.Partner
				a.Complement = x.Complement
			case x.Resource == profile.CPU:
				a.CPUMillicores = x.Proposed
			default:
				a.MemoryBytes = x.Proposed
			}
		}
	}

	for i := range next.Instances {
		next.Instances[i].Advice = p.advice[next.Instances[i].ID]
		next.Instances[i].WeeklyMillicores = p.weekly[next.Instances[i].ID]
	}
}

// Subjects converts the instances of a snapshot to the input of profile.Book.Advise.
func Subjects(snap *state.Snapshot) []profile.Subject {
	var all []profile.Subject
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if in.MonitoredOnly() {
			continue
		}
		all = append(all, profile.Subject{
			ID: in.ID, CPUMillicores: in.Resources.CPUMillicores, MemoryBytes: in.Resources.MemoryLimitBytes, Cluster: host.ClusterOf(in),
			Bursty: in.Declared != nil && in.Declared.Bursty,
		})
	}
	return all
}
