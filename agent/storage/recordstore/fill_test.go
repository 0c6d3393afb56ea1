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

// With MOORING_FILL_RECORDS="DIRECTORY MIB KEY...", the test binary fills stores for TestBenchRecords.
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

// fill gives each instance a size of records: 200 statements of 50 clients, each with a trace context. They are written as
// by an agent with the default limit. They all end in the last second, because a search omits what is older than the namespace.
func fill(root string, bytes int64, keys []string) error {
	const defaultBytes, perRound = 512 << 20, 500
	var statements []record.Record
	for i := range 200 {
		text := fmt.Sprintf("select a.id, %sb.total from accounts a join ledger_%d b using (id) where a.id = ?", strings.Repeat("a.name, ", 20), i)
		statements = append(statements, record.Record{
			Kind: record.KindSlow, Class: record.KindRead, Operation: "select", Digest: fmt.Sprintf("%016x", rand.Uint64()), Statement: text,
			Tables: sqltext.UsesOf(sqltext.PostgreSQL, text), Tags: state.Tags(fmt.Sprint("route=/r", i%20)), Database: "shop", Rows: 10,
		})
	}
	s, first := New(root, defaultBytes), keys[0]
	now := time.Now().Add(-time.Second)
	for s.used[s.dirOf(first)].total() < bytes {
		for range perRound {
			r, client := statements[rand.N(len(statements))], rand.N(50)
			now, r.DurationSeconds = now.Add(time.Microsecond), 0.1+rand.ExpFloat64()
			r.Time, r.CPUSeconds, r.AsleepSeconds, r.FirstByteSeconds = now, r.DurationSeconds/4, r.DurationSeconds*3/4, r.DurationSeconds
			r.User, r.Client = fmt.Sprint("user", client%5), fmt.Sprintf("10.0.0.%d:%d", client, 30000+rand.N(30000))
			r.Traceparent = fmt.Sprintf("00-%016x%016x-%016x-01", rand.Uint64(), rand.Uint64(), rand.Uint64())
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
