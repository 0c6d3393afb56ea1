package canary

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
)

// mongoDB uses the server's default write concern, like an application that specifies none.
type mongoDB struct {
	client     *mongo.Client
	collection *mongo.Collection
	dialer     *mongoDialer
	experiment string
	greeting   mongoHello
}

type mongoHello struct {
	Writable bool   `bson:"ismaster"`
	Arbiter  bool   `bson:"arbiterOnly"`
	Me       string `bson:"me"`
	Primary  string `bson:"primary"`
	// Msg is "isdbgrid" for a router of a sharded cluster.
	Msg string `bson:"msg"`
}

// mongoKey is the _id of a document. Its index orders the numbers of an experiment.
type mongoKey struct {
	Experiment string `bson:"experiment"`
	Number     int64  `bson:"number"`
}

type mongoDocument struct {
	Key mongoKey `bson:"_id"`
}

// mongoDialer gives the driver a connection that is already open. By itself, the driver reports a refused connection
// only after its server selection has timed out.
type mongoDialer struct {
	first chan net.Conn
	dial  dialFunc
}

func (d *mongoDialer) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	select {
	case conn := <-d.first:
		return conn, nil
	default:
		return d.dial(ctx)
	}
}

func openMongoDB(ctx context.Context, l *login, dial dialFunc) (session, error) {
	conn, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	s := &mongoDB{experiment: l.experiment, dialer: &mongoDialer{make(chan net.Conn, 1), dial}}
	s.dialer.first <- conn
	// Disable the driver's discovery and retries. The canary's writer does both, so that all engines are
	// measured in the same way.
	o := options.Client().SetHosts([]string{"server"}).SetDirect(true).SetDialer(s.dialer).SetTLSConfig(l.tls).
		SetRetryWrites(false).SetRetryReads(false).SetMaxPoolSize(1).SetAppName("mooring-canary").
		SetServerMonitoringMode(options.ServerMonitoringModePoll).SetServerSelectionTimeout(5 * time.Second)
	if l.username != "" {
		o.SetAuth(options.Credential{AuthSource: "admin", Username: l.username, Password: l.password})
	}

	s.client, err = mongo.Connect(o)
	if err != nil {
		conn.Close()
		return nil, err
	}

	s.collection = s.client.Database(l.database).Collection(table)

	s.greeting, err = s.hello(ctx)
	if err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

func (s *mongoDB) hello(ctx context.Context) (h mongoHello, err error) {
	err = s.client.Database("admin").RunCommand(ctx, bson.M{"isMaster": 1}).Decode(&h)
	return h, mongoError(err)
}

func (s *mongoDB) server() string { return s.greeting.Me }

func (s *mongoDB) redirect() string {
	if s.greeting.Writable {
		return ""
	}
	return s.greeting.Primary
}

// checkPrimary needs no command, because a secondary rejects writes by itself.
func (s *mongoDB) checkPrimary(context.Context) error {
	if !s.greeting.Writable {
		return classified{errors.New("the replica set has no primary"), errNotServing}
	}
	return nil
}

func (s *mongoDB) durability(ctx context.Context) (durability, error) {
	if s.greeting.Me == "" && s.greeting.Msg == "" {
		return synchronousIf(false, "the server is in no replica set"), nil
	}

	var reply struct {
		Concern struct {
			W any `bson:"w"`
		} `bson:"defaultWriteConcern"`
	}
	err := s.client.Database("admin").RunCommand(ctx, bson.M{"getDefaultRWConcern": 1}).Decode(&reply)
	// A fixed number of members need not include the next primary. Before MongoDB 5.0, the default is 1 and is omitted.
	w := cmp.Or[any](reply.Concern.W, 1)
	return synchronousIf(w == "majority", "the default write concern is w: %v", w), mongoError(err)
}

func (s *mongoDB) write(ctx context.Context, number int64) error {
	_, err := s.collection.InsertOne(ctx, mongoDocument{mongoKey{s.experiment, number}})
	return mongoError(err)
}

// above returns a filter for the experiment's documents whose write number is greater than number.
func (s *mongoDB) above(number int64) bson.M {
	return bson.M{"_id": bson.M{"$gt": mongoKey{s.experiment, number}, "$lt": mongoKey{s.experiment, 1 << 62}}}
}

func (s *mongoDB) probe(ctx context.Context, key int64) (r probeResult, err error) {
	if s.greeting.Arbiter { // it has no data and no users
		_, err = s.hello(ctx)
		return r, err
	}
	var last mongoDocument
	err = s.collection.FindOne(ctx, s.above(0), options.FindOne().SetSort(bson.M{"_id": -1})).Decode(&last)
	if err != nil && !errors.Is(err, mongo.ErrNoDocuments) {
		return r, mongoError(err)
	}
	h, err := s.hello(ctx)
	r.latest = last.Key.Number
	r.multiPrimary = h.Msg == "isdbgrid"

	r.writable = h.Writable && !r.multiPrimary
	if r.writable {
		_, err = s.collection.UpdateByID(ctx, mongoKey{s.experiment, key}, bson.M{"$inc": bson.M{"probes": 1}},
			options.UpdateOne().SetUpsert(true))
	}

	return r, mongoError(err)
}

func (s *mongoDB) read(ctx context.Context, found func(int64)) error {
	cursor, err := s.collection.Find(ctx, s.above(0), options.Find().SetBatchSize(10000))
	if err != nil {
		return mongoError(err)
	}
	defer cursor.Close(ctx)
	for cursor.Next(ctx) {
		var d mongoDocument
		if err := cursor.Decode(&d); err != nil {
			return err
		}
		found(d.Key.Number)
	}
	return mongoError(cursor.Err())
}

func (s *mongoDB) remove(ctx context.Context) error {
	_, err := s.collection.DeleteMany(ctx, s.above(-1<<62))
	return mongoError(err)
}

func (s *mongoDB) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.client.Disconnect(ctx) // the sockets are closed in any case
	select {
	case conn := <-s.dialer.first:
		conn.Close()
	default:
	}
}

// mongoError classifies an error by its code (src/mongo/base/error_codes.yml).
func mongoError(err error) error {
	// The driver has no public type for a failed login.
	if err != nil && strings.Contains(err.Error(), "(AuthenticationFailed)") {
		return classified{err, errDenied}
	}

	// A write concern error is not a CommandError. Such a write may have been committed.
	e, _ := errors.AsType[mongo.CommandError](err)
	switch e.Code {
	case 13, 73: // Unauthorized, InvalidNamespace
		return classified{err, errDenied}
	case 13436: // NotPrimaryOrSecondary
		return classified{err, errNotServing}
	case 10107: // NotWritablePrimary
		return classified{err, errRejected}
	}
	return err
}
