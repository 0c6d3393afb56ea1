package history

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

const (
	// Retention is how long history is kept.
	Retention = 14 * day
	// DefaultMiB is the default size limit. The Retention of 100 busy instances must stay below its highPercent.
	DefaultMiB = 1152
	// Each round stores new and ended incidents, and every flushRounds also the steps. With the step in progress, a
	// kill loses less than a minute.
	roundInterval = 5 * time.Second
	flushRounds   = 9
	// slowRound is when a round counts as stuck, and stopTimeout how long the agent's exit waits for the last one.
	slowRound   = time.Minute
	stopTimeout = 3 * time.Second
	// reportCorruptFor is how long a corrupt file is reported.
	reportCorruptFor = time.Hour
	// maxReaders limits the memory for stored steps, and maxSearches that for searches of records. They are apart, so that
	// no diagnosis waits for a long search.
	maxReaders  = 2
	maxSearches = 2
)

// Config holds the settings and the sources of an Archive.
type Config struct {
	StateDir string
	// MaxBytes limits the files. With 0, there are none. They stop growing below MinFreePercent of the disk.
	MaxBytes       int64
	MinFreePercent int
	// RecordsBytes limits the records, apart from MaxBytes. With 0 in either, there are none.
	RecordsBytes int64
	// NoText hides the texts of all instances, or with PoliciesShowTexts of those without a policy.
	NoText, PoliciesShowTexts bool

	Book *trendbook.Book
	// Incidents returns the recent incidents for a trendbook.Identity.Key.
	Incidents func(key string) []incidents.Incident
	// Plans returns the tracked plans of an instance by its ID. It is optional.
	Plans func(id string) []*agentpb.ExecutionPlan
	// Resume is findings.Monitor.Resume. It is optional.
	Resume func(trendbook.Identity, []incidents.Incident)
	// Baselines is findings.Monitor.Baselines. It is optional.
	Baselines *incidents.Baselines
	Log       *slog.Logger
}

// Archive is the history of a node's instances. It is safe for concurrent use.
type Archive struct {
	cfg               Config
	disk              disk
	catalog           catalog
	records           *recordstore.Store
	readers, searches chan struct{}
	timeout           time.Duration
	// hidden has the keys whose texts are to be removed although their instance is not running.
	hidden sync.Map
	// busySince is the start of the round in progress, and failure the error of the last flush.
	busySince atomic.Pointer[time.Time]
	failure   atomic.Pointer[problem]
}

type problem struct {
	at   time.Time
	text string
}

// New returns an Archive without touching the disk.
func New(c Config) *Archive {
	c.Baselines = cmp.Or(c.Baselines, &incidents.Baselines{})
	return &Archive{
		cfg: c, disk: disk{root: filepath.Join(c.StateDir, Dir, version)}, timeout: readTimeout,
		catalog: catalog{byDir: map[string]trendbook.Identity{}}, readers: make(chan struct{}, maxReaders),
		records: newRecords(&c), searches: make(chan struct{}, maxSearches),
	}
}

// Run stores history until ctx ends. If the history is turned off, it removes the files instead.
func (a *Archive) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if a.cfg.MaxBytes == 0 {
			a.setFailure(os.RemoveAll(filepath.Dir(a.disk.root)))
			return
		}

		w := newWriter(a)
		ticker := time.NewTicker(roundInterval)
		defer ticker.Stop()
		for n := 0; ctx.Err() == nil; n++ {
			w.round(time.Now(), n%flushRounds == 0)
			w.awaitRound(ctx, ticker.C)
		}
		w.stop(time.Now())
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(stopTimeout):
	}
}

func (a *Archive) setFailure(err error) {
	if err == nil {
		a.failure.Store(nil)
	} else if a.failure.Swap(&problem{time.Now(), "history is not being stored: " + units.OneLine(err)}) == nil {
		a.cfg.Log.Warn("cannot store history", "component", "history", "err", err)
	}
}

// Err describes the current problem with the disk, or returns nil. It does not block.
func (a *Archive) Err() error {
	if since := a.busySince.Load(); since != nil && time.Since(*since) > slowRound {
		return errors.New("history is not being stored: the disk of the state directory is too slow")
	}
	if p := a.failure.Load(); p != nil {
		return errors.New(p.text)
	}
	if p := a.disk.corrupt.Load(); p != nil && time.Since(p.at) < reportCorruptFor {
		return errors.New(p.text)
	}
	return nil
}

// Observe applies the policies of declared pods whose server is down. It does not block.
func (a *Archive) Observe(missing []state.Declared) {
	identities := sync.OnceValue(a.Identities)
	for i := range missing {
		if d := &missing[i]; d.Statements.NoText {
			for _, x := range identities() {
				if x.Owner.Namespace == d.Namespace && x.Owner.Pod == d.Pod && !x.NoText {
					a.HideTexts(x)
				}
			}
		}
	}
}

// HideTexts hides and then removes the texts of an instance. It applies until the instance is seen again.
func (a *Archive) HideTexts(x trendbook.Identity) { a.hidden.Store(x.Key, x.Last) }

// Identities lists the instances that have a history, starting with the one that was seen last. It does not block.
func (a *Archive) Identities() []trendbook.Identity {
	byKey := map[string]trendbook.Identity{}
	for _, x := range a.catalog.all() {
		x.NoText = x.NoText || a.cfg.NoText && (x.Owner.Policy == "" || !a.cfg.PoliciesShowTexts)
		byKey[x.Key] = x
	}

	newestFirst := func(x, y trendbook.Identity) int { return y.Last.Compare(x.Last) }
	inMemory := a.cfg.Book.Identities()
	slices.SortFunc(inMemory, newestFirst)
	var all []trendbook.Identity
	for _, x := range inMemory {
		if stored, ok := byKey[x.Key]; ok && stored.First.Before(x.First) {
			x.First = stored.First
		}
		all = append(all, x)
		delete(byKey, x.Key)
	}

	all = append(all, slices.SortedFunc(maps.Values(byKey), newestFirst)...)
	for i, x := range all {
		if last, ok := a.hidden.Load(x.Key); ok && x.Last.Equal(last.(time.Time)) {
			all[i].NoText = true
		}
	}
	return all
}

// Find returns the matching instance that was seen last. It does not block.
func (a *Archive) Find(matches func(trendbook.Identity) bool) (trendbook.Identity, bool) {
	all := a.Identities()
	i := slices.IndexFunc(all, matches)
	if i < 0 {
		return trendbook.Identity{}, false
	}
	return all[i], true
}
