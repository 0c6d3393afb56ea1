//go:build kernel && engines

package probe

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	mongooptions "go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestHeldRequestsOfMongoDB(t *testing.T) {
	for _, release := range []string{"7.0", "8"} {
		t.Run(release, func(t *testing.T) {
			server := startMongoWithTLS(t, release)
			eachHeldTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
				l := &heldLab{server, timer, heard}
				l.test(t)
				t.Run("counts as the server's own", l.likeMongoDB)
				t.Run("compression", l.compressedMongoDB)
			})
		})
	}
}

// driver returns a collection of MongoDB's own driver, which also keeps a monitor that waits for changes.
func (l *heldLab) driver(t *testing.T, o *mongooptions.ClientOptions) *mongo.Collection {
	client, err := mongo.Connect(o.SetHosts([]string{l.address()}).SetDirect(true).SetHeartbeatInterval(time.Second))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, client.Disconnect(context.Background())) })
	return client.Database("shop").Collection("things")
}

// mongoCounts returns the commands that the server has counted, by operation. It does not count write errors.
func mongoCounts(t *testing.T, db *mongo.Database) counts {
	var status struct {
		Metrics struct{ Commands map[string]bson.RawValue }
	}
	require.NoError(t, db.RunCommand(t.Context(), bson.M{"serverStatus": 1}).Decode(&status))
	all := counts{}
	for command, operation := range map[string]string{
		"find": "read", "count": "read", "insert": "insert", "update": "update", "delete": "delete", "getMore": "fetch",
	} {
		var n struct{ Total, Failed uint64 }
		require.NoError(t, status.Metrics.Commands[command].Unmarshal(&n))
		all[operation] += n.Total - n.Failed
		all[operation+"!"] += n.Failed
	}
	return all
}

func (l *heldLab) likeMongoDB(t *testing.T) {
	const (
		clients = 8
		rounds  = 25
	)
	ctx := t.Context()
	admin := l.driver(t, mongooptions.Client()).Database()
	user := fmt.Sprint("eve", rand.Uint32())
	require.NoError(t, admin.RunCommand(ctx, bson.D{
		{Key: "createUser", Value: user}, {Key: "pwd", Value: tlsPassword}, {Key: "roles", Value: bson.A{"readWrite"}},
	}).Err())
	w := l.watch(t)
	before := mongoCounts(t, admin)
	login := mongooptions.Credential{AuthSource: "shop", Username: user, Password: tlsPassword}
	things := l.driver(t, mongooptions.Client().SetTLSConfig(tlsConfig()).SetAuth(login))
	var all sync.WaitGroup
	for owner := range clients {
		all.Go(func() {
			own := bson.M{"owner": owner}
			for i := range rounds {
				_, err := things.InsertMany(ctx, slices.Repeat([]bson.M{{"owner": owner, "v": largeValue()[:2000*i]}}, 5))
				assert.NoError(t, err)
				cursor, err := things.Find(ctx, own, mongooptions.Find().SetBatchSize(2))
				assert.NoError(t, errors.Join(err, cursor.All(ctx, new([]bson.M))))
				assert.Error(t, things.FindOne(ctx, bson.M{"$missing": i}).Err())
				_, err = things.UpdateMany(ctx, own, bson.M{"$set": bson.M{"n": i}})
				assert.NoError(t, err)
				_, err = things.DeleteMany(ctx, own)
				assert.NoError(t, err)
			}
		})
	}

	l.dial(t, tlsConfig()).pipeline(slices.Repeat([][]byte{l.short, l.fetch}, 200)...)
	all.Wait()
	_, err := things.InsertMany(ctx, slices.Repeat([]bson.M{{"owner": -1}}, 5000)) // each refers to the request's buffer
	require.NoError(t, err)
	want := counts{}
	for operation, n := range mongoCounts(t, admin) {
		if n > before[operation] {
			want[operation] = n - before[operation]
		}
	}

	t.Log(want)
	require.EqualValues(t, clients*rounds, want["read!"])
	requireOperations(t, l.timer, w.ID, want)
	require.NotContains(t, read(t, l.timer, w.ID), "tls")
	l.heard.hearsAll(t)
	require.Contains(t, l.heard.users(w.ID), user)
}

// compressedMongoDB requires what it does without TLS: a command has no digest if its result cannot be read.
func (l *heldLab) compressedMongoDB(t *testing.T) {
	const requests = 10
	w := l.watch(t)
	things := l.driver(t, mongooptions.Client().SetTLSConfig(tlsConfig()).SetCompressors([]string{"snappy"}))
	for range requests {
		require.Error(t, things.FindOne(t.Context(), bson.M{"$missing": largeValue()}).Err())
	}
	requireOperations(t, l.timer, w.ID, counts{"other": requests})
	got := read(t, l.timer, w.ID)
	require.Zero(t, got["read"]+got["read!"]+got["tls"])
}

func startMongoWithTLS(t testing.TB, release string) *heldServer {
	crt, key := certificateFor(t, "", "root")
	var pem []byte
	for _, path := range []string{crt, key} {
		part, err := os.ReadFile(path)
		require.NoError(t, err)
		pem = append(pem, part...)
	}

	both := filepath.Join(filepath.Dir(key), "both.pem")
	require.NoError(t, os.WriteFile(both, pem, 0o600))
	return heldServerOf(t, startTLSServer(t, "", ProtocolMongo, func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) {
		return dbserver.StartMongoDB(ctx, release, o)
	}, "--tlsMode=allowTLS", "--tlsCertificateKeyFile="+both, "--tlsCAFile="+crt, "--tlsAllowConnectionsWithoutCertificates"))
}
