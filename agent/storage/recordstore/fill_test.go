package recordstore

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// With MOORING_FILL_RECORDS="DIRECTORY MIB KEY...", the test binary fills stores for TestBenchReads.
func TestMain(m *testing.M) {
	args := strings.Fields(os.Getenv("MOORING_FILL_RECORDS"))
	if len(args) < 3 {
		m.Run()
		return
	}

	mib, err := strconv.ParseFloat(args[1], 64)
	if err == nil {
		err = fill(args[0], int64(mib*(1<<20)), args[2:])
	}
	if err != nil {
		log.Fatal(err)
	}
}

// ormStatements returns 1,500 statements that each join two of 150 tables.
func ormStatements(random *rand.Rand) (all []record.Record) {
	for i := range 1500 {
		text := "select t.id"
		for range 5 + random.IntN(30) {
			text += fmt.Sprint(", t.field_", random.IntN(400))
		}
		text += fmt.Sprintf(" from entity_%d t join entity_%d u on u.id = t.owner where t.id = ?", i%150, random.IntN(150))

		all = append(all, record.Record{
			Kind:      record.KindSlow,
			Class:     record.KindRead,
			Operation: "select",
			Digest:    fmt.Sprintf("%016x", random.Uint64()),
			Statement: text,
			Tables:    sqltext.UsesOf(sqltext.PostgreSQL, text),
			Tags:      state.Tags(fmt.Sprint("route=/r", i%40)),
			Database:  "shop",
		})
	}
	return all
}

// fill gives each instance the same records of 300 clients, each with a trace context. They are written as by an agent with
// the default limit. They start 15 minutes ago, and ten of them share each time.
func fill(root string, bytes int64, keys []string) error {
	const (
		defaultBytes = 512 << 20
		perRound     = 500
	)

	random := rand.New(rand.NewPCG(1, 2))
	statements := ormStatements(random)
	popular := rand.NewZipf(random, 1.3, 2, uint64(len(statements)-1))

	s := New(root, defaultBytes)
	first := keys[0]
	now := time.Now().Add(-15 * time.Minute)
	for s.used[s.dirOf(first)].total() < bytes {
		for i := range perRound {
			if i%10 == 0 {
				now = now.Add(time.Millisecond)
			}

			r := statements[popular.Uint64()]
			client := random.IntN(300)
			r.Time = now
			r.DurationSeconds = 0.1 + random.ExpFloat64()
			r.Rows = random.Uint64N(1000)
			r.CPUSeconds = r.DurationSeconds * random.Float64()
			r.FirstByteSeconds = r.DurationSeconds
			r.AsleepSeconds = r.DurationSeconds - r.CPUSeconds
			r.User = fmt.Sprint("user", client%5)
			r.Client = fmt.Sprintf("10.0.%d.%d:%d", client/200, client%200, 30000+random.IntN(30000))
			r.Traceparent = fmt.Sprintf("00-%016x%016x-%016x-01", random.Uint64(), random.Uint64(), random.Uint64())
			s.Keep(first, r)
		}
		if err := s.Flush(Round{Now: now}); err != nil {
			return err
		}
	}
	var errs []error
	for _, key := range keys[1:] {
		errs = append(errs, os.CopyFS(s.dirOf(key), os.DirFS(s.dirOf(first))))
	}
	return errors.Join(errs...)
}
