package usage

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestDeletedFilesCountOnceAndSharedMemoryDoesNot(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "wal")
	require.NoError(t, os.WriteFile(name, make([]byte, 1<<20), 0o600))
	one, err := os.Open(name)
	require.NoError(t, err)
	defer one.Close()
	two, err := os.Open(name)
	require.NoError(t, err)
	defer two.Close()
	before, err := readDescriptors("/proc", []int{os.Getpid()})
	require.NoError(t, err)
	require.True(t, before.complete)

	memory, err := unix.MemfdCreate("buffers", unix.MFD_CLOEXEC)
	require.NoError(t, err)
	defer unix.Close(memory)
	_, err = unix.Write(memory, make([]byte, 1<<20))
	require.NoError(t, err)
	require.NoError(t, os.Remove(name))
	after, err := readDescriptors("/proc", []int{os.Getpid(), 1 << 30})
	require.NoError(t, err)
	var fs unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &fs))
	want := int64(1 << 20)
	if fs.Type == unix.TMPFS_MAGIC {
		want = 0
	}
	require.Equal(t, want, after.deleted-before.deleted)
	require.Equal(t, os.Getpid(), after.maxOpenPID)
	require.Positive(t, after.open)
}

func TestDirectoriesStayInsideTheInstance(t *testing.T) {
	proc := t.TempDir()
	root := filepath.Join(proc, "7", "root")
	require.NoError(t, os.MkdirAll(filepath.Join(root, "data"), 0o700))
	require.NoError(t, os.MkdirAll(filepath.Join(root, "wal"), 0o700))
	// Absolute inside the instance: from outside it leads nowhere.
	require.NoError(t, os.Symlink("/wal", filepath.Join(root, "data", "pg_wal")))
	in := &state.Instance{MainPID: 7, DataDir: "/data", Engine: state.PostgreSQL}
	found, err := readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 2)
	require.Equal(t, "data", found[0].Name)
	require.Equal(t, "log", found[1].Name)
	require.Equal(t, "/data/pg_wal", found[1].Path)
	require.Positive(t, found[1].SizeBytes)

	in.Engine = state.MariaDB
	found, err = readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 2)
	require.Equal(t, "/data", found[1].Path, "no directory of its own for the redo log")

	require.NoError(t, os.Remove(filepath.Join(root, "data", "pg_wal")))
	require.NoError(t, os.Symlink("../../../../../../../../../../proc", filepath.Join(root, "data", "pg_wal")))
	in.Engine = state.PostgreSQL
	found, err = readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 1, "a link out of the root ends inside it, where there is no such directory")

	require.NoError(t, os.Mkdir(filepath.Join(root, "backup"), 0o700))
	in.Declared = &state.Declared{
		Directories: [state.MaxDirectories]state.NamedPath{
			{Name: "backup", Path: "/backup"}, {Name: "log", Path: "/wal"}, {Name: "archive", Path: "/archive"},
		},
	}
	found, err = readDirectories(proc, in)
	require.NoError(t, err)
	require.Len(t, found, 1, "the log is where the policy says")
	in.DataDir = ""
	found, err = readDeclared(proc, in, &volumeReads{})
	require.ErrorContains(t, err, "archive directory /archive from the policy does not exist")
	require.Len(t, found, 2)
	require.Equal(t, "/backup", found[0].Path)
	require.Equal(t, "/wal", found[1].Path)
	in.Declared = nil
	in.DataDir = "/data"

	in.MainPID = 8
	found, err = readDirectories(proc, in)
	require.NoError(t, err)
	require.Empty(t, found)
}

func TestHungDirectoryDoesNotBlock(t *testing.T) {
	var a backgroundReader
	in := &state.Instance{MainPID: 7}
	asked := make(chan int, 8)
	hangs := make(chan struct{})
	look := func(in *state.Instance) ([]state.Directory, error) {
		asked <- in.MainPID
		<-hangs
		return []state.Directory{{Name: "backup", Path: strconv.Itoa(in.MainPID)}}, nil
	}
	for range 2 {
		_, err := a.read(in, look)
		require.ErrorContains(t, err, "does not respond")
	}

	require.Len(t, asked, 1, "one that hangs is not joined by others")
	close(hangs)
	in = &state.Instance{MainPID: 8}
	found, err := a.read(in, look)
	require.NoError(t, err)
	require.Equal(t, "8", found[0].Path, "what was found for the process before is of nobody")
}

func TestConnectionsOfAPort(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp4", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := l.Accept()
	require.NoError(t, err)
	defer server.Close()
	_, err = server.Write([]byte("x"))
	require.NoError(t, err)
	_, err = client.Read(make([]byte, 1))
	require.NoError(t, err)

	s := NewSurveyor("/proc")
	in := &state.Instance{MainPID: os.Getpid(), HostNetwork: true, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}}
	k := &surveyed{volumes: &volumeReads{}}
	c, err := s.connections(in, k)
	require.NoError(t, err)
	require.Equal(t, 1, c.Count, "the server's end, and neither the listener nor the client's")
	require.Positive(t, c.MeanRoundTrip)
	require.Equal(t, c.MeanRoundTrip, c.MaxRoundTrip)
	require.Less(t, c.MaxRoundTrip, 10*time.Second)

	sockets, _, err := SocketsOf("/proc", in, nil, nil)
	require.NoError(t, err)
	require.Len(t, sockets, 1)
	require.NotZero(t, sockets[client.LocalAddr().(*net.TCPAddr).AddrPort()])
	again, _, err := SocketsOf("/proc", in, nil, nil)
	require.NoError(t, err)
	require.Equal(t, sockets, again, "it is another agent that asks again")
	_, local, err := SocketsOf("/proc", in, nil, nil)
	require.NoError(t, err)
	again, _, err = SocketsOf("/proc", &state.Instance{MainPID: os.Getpid()}, slices.Collect(maps.Keys(sockets)), local)
	require.NoError(t, err)
	require.Equal(t, sockets, again, "without ports, only a lookup can find them")
	none, _, err := SocketsOf("/proc", &state.Instance{MainPID: os.Getpid()}, nil, nil)
	require.NoError(t, err)
	require.Empty(t, none)
}

func TestRetransmissionsAddUpOverSurveys(t *testing.T) {
	k := &surveyed{volumes: &volumeReads{}}
	require.Zero(t, k.summarise([]socket{{cookie: 1, retransmitted: 2}}).Retransmissions,
		"what was before the first survey is not of our time")
	require.Equal(t, int64(4), k.summarise([]socket{{cookie: 1, retransmitted: 3}, {cookie: 2, retransmitted: 3}}).Retransmissions)
	require.Equal(t, int64(6), k.summarise([]socket{{cookie: 1, retransmitted: 5}}).Retransmissions)
	c := k.summarise([]socket{
		{cookie: 1, retransmitted: 5, roundTrip: 4, unacked: 1}, {cookie: 9, retransmitted: 1, roundTrip: 2, unacked: 2},
	})
	require.Equal(t, &state.Connections{Count: 2, MeanRoundTrip: 3, MaxRoundTrip: 4, Unacknowledged: 3, Retransmissions: 7}, c)
}

func TestHungSurveyDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSurveyor("testdata/proc")
		hang := make(chan struct{})
		surveys := map[string]int{}
		s.collect = func(in *state.Instance, _ *surveyed) *state.Survey {
			if in.ID == "hung" {
				<-hang
			}
			s.mu.Lock()
			surveys[in.ID]++
			s.mu.Unlock()
			if in.ID == "broken" {
				panic("no such thing")
			}
			return &state.Survey{Time: s.now()}
		}
		ids := []string{"hung", "broken", "a", "b", "c", "d"}
		tick := func() {
			for _, id := range ids {
				s.Latest(&state.Instance{ID: id}, nil)
			}
			synctest.Wait()
		}
		tick()
		require.Equal(t, map[string]int{"broken": 1, "a": 1, "b": 1, "c": 1, "d": 1}, surveys)
		tick()
		require.Equal(t, 1, surveys["a"], "not due yet")
		time.Sleep(surveyEvery)
		tick()
		tick()
		require.Equal(t, map[string]int{"broken": 2, "a": 2, "b": 2, "c": 2, "d": 2}, surveys)
		require.Nil(t, s.Latest(&state.Instance{ID: "hung"}, nil))
		require.Contains(t, s.Latest(&state.Instance{ID: "broken"}, nil).Err, "no such thing")
		close(hang)
		synctest.Wait()
		require.NotNil(t, s.Latest(&state.Instance{ID: "hung"}, nil))
		synctest.Wait()
		s.Begin([]state.Instance{{ID: "a"}})
		require.Len(t, s.kept, 1)
	})
}

func TestEachOfManyInstancesIsSurveyedAndFewAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSurveyor("testdata/proc")
		hang := make(chan struct{})
		surveys := map[string]int{}
		atOnce := 0
		most := 0
		s.collect = func(in *state.Instance, _ *surveyed) *state.Survey {
			if len(in.ID) == 1 {
				<-hang // ten of them
				return &state.Survey{}
			}

			s.mu.Lock()
			atOnce++
			most = max(most, atOnce)
			s.mu.Unlock()
			time.Sleep(100 * time.Millisecond)
			s.mu.Lock()
			defer s.mu.Unlock()
			atOnce--
			surveys[in.ID]++
			return &state.Survey{}
		}
		for range 24 { // two minutes
			for i := range 60 {
				s.Latest(&state.Instance{ID: strconv.Itoa(i)}, nil)
			}
			time.Sleep(5 * time.Second)
		}

		close(hang)
		synctest.Wait()
		require.Len(t, surveys, 50)
		for id, n := range surveys {
			require.GreaterOrEqual(t, n, 6, id)
		}
		require.Equal(t, maxConcurrentSurveys, most)
	})
}

func TestAnInstanceThatComesBackHasNoSecondSurvey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSurveyor("testdata/proc")
		hang := make(chan struct{})
		surveys := 0
		s.collect = func(in *state.Instance, _ *surveyed) *state.Survey {
			s.mu.Lock()
			surveys++
			s.mu.Unlock()
			<-hang
			return &state.Survey{Time: s.now()}
		}
		in := []state.Instance{{ID: "a"}}
		for range 5 {
			s.Begin(in)
			require.Nil(t, s.Latest(&in[0], nil))
			synctest.Wait()
			s.Begin(nil)
			time.Sleep(5 * time.Minute)
		}

		require.Equal(t, 1, surveys, "one that hangs, however often its instance comes back")
		close(hang)
		synctest.Wait()
		s.Begin(in)
		require.Nil(t, s.Latest(&in[0], nil), "what hung was of another instance of that name")
		synctest.Wait()
		require.NotNil(t, s.Latest(&in[0], nil))
		require.Equal(t, 2, surveys)
		s.Begin(nil)
		require.Empty(t, s.kept)
	})
}

func TestEnginesKeepTheirLogsWhereTheirRelativesDo(t *testing.T) {
	same := map[state.Engine]state.Engine{
		state.OpenGauss: state.PostgreSQL,
		state.TDSQLPG:   state.PostgreSQL,
		state.MariaDB:   state.MySQL,
		state.Percona:   state.MySQL,
		state.Valkey:    state.Redis,
	}
	ownStorage := map[state.Engine]bool{state.TiDB: true, state.GoldenDB: true, state.TDSQL: true, state.FerretDB: true, state.TiKV: true}
	for _, f := range state.Engines() {
		found := directories(f.Engine)
		require.Equal(t, "data", found[0].name, f.Engine)
		if as, ok := same[f.Engine]; ok {
			require.Equal(t, directories(as), found, f.Engine)
			require.Len(t, found, 2, f.Engine)
		} else if ownStorage[f.Engine] {
			require.Len(t, found, 1, "%s has a storage of its own", f.Engine)
		}
	}
}

func TestUnlistableDescriptorsMarkTheSurveyIncomplete(t *testing.T) {
	proc := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(proc, "7"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(proc, "7/fd"), nil, 0o600))
	found, err := readDescriptors(proc, []int{7})
	require.Error(t, err)
	require.False(t, found.complete)
}

func TestDirectoriesOfMongoDBAndTiDB(t *testing.T) {
	in := &state.Instance{Engine: state.MongoDB, MainPID: os.Getpid(), DataDir: t.TempDir()}
	require.NoError(t, os.Mkdir(in.DataDir+"/journal", 0o700))
	found, err := readDirectories("/proc", in)
	require.NoError(t, err)
	require.Len(t, found, 2)
	require.Equal(t, in.DataDir+"/journal", found[1].Path)
	in.Engine = state.TiDB
	found, err = readDirectories("/proc", in)
	require.NoError(t, err)
	require.Empty(t, found)
}

func TestAServerWithAllPortsCostsOneDump(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c, err := net.Dial("tcp4", l.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	ports := []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}
	for range 60_000 {
		ports = append(ports, 1)
	}

	began := time.Now()
	found, err := dumpPorts("/proc", &state.Instance{MainPID: os.Getpid()}, ports)
	require.NoError(t, err)
	require.Len(t, found, 1)
	require.Equal(t, c.LocalAddr().String(), found[0].client.String())
	require.Less(t, time.Since(began), 2*time.Second)
}

func TestSurveyOfThisProcess(t *testing.T) {
	dir, err := os.Getwd()
	require.NoError(t, err)
	s := NewSurveyor("/proc")
	got := s.survey(&state.Instance{MainPID: os.Getpid(), PIDs: []int{os.Getpid()}, DataDir: dir, HostNetwork: true},
		&surveyed{volumes: &volumeReads{}})
	require.Empty(t, got.Err)
	require.True(t, got.Complete)
	require.Positive(t, got.Fullest.Open)
	require.Positive(t, got.Fullest.Limit)
	require.Len(t, got.Directories, 1)
}

func TestManyDescriptorsAreListedLessOften(t *testing.T) {
	for neighbors, interval := range map[int]time.Duration{100: surveyEvery, 20_000: 105 * time.Second, 1e6: maxDescriptorsAge} {
		proc := t.TempDir()
		start := time.Now()
		now := start
		in := &state.Instance{PIDs: []int{7}}
		k := &surveyed{volumes: &volumeReads{}}
		s := NewSurveyor(proc, WithClock(func() time.Time { return now }))
		s.kept["neighbor"] = &surveyed{volumes: &volumeReads{}, last: &state.Survey{Descriptors: neighbors}}
		k.last = s.survey(in, k)
		require.NoError(t, os.MkdirAll(filepath.Join(proc, "7/fd/0"), 0o700))
		for k.last.Descriptors == 0 && now.Sub(start) < time.Hour {
			now = now.Add(surveyEvery)
			k.last = s.survey(in, k)
		}
		require.Equal(t, interval, now.Sub(start))
	}
}
