package testbed

import (
	"fmt"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
)

// mongoDriver is the vendor's Go driver, because the server's package has no shell.
var mongoDriver = databaseClient{ping: `{"ping": 1}`, pong: `{"ok":1`}

// MongoClient returns a client of this one server. The caller disconnects it.
func (d *Database) MongoClient() *mongo.Client {
	c, err := mongo.Connect(options.Client().SetHosts([]string{d.Address()}).SetDirect(true).SetTLSConfig(d.TLSConfig()))
	d.bed.check(err)
	return c
}

// runMongoCommands returns one line of JSON for each reply.
func (d *Database) runMongoCommands(lines string) (string, error) {
	ctx := d.bed.T.Context()
	c := d.MongoClient()
	defer c.Disconnect(ctx)
	var replies []string
	for line := range strings.Lines(lines) {
		var command bson.D
		if err := bson.UnmarshalExtJSON([]byte(line), false, &command); err != nil {
			return "", fmt.Errorf("parse command %q: %w", line, err)
		}

		database := "admin"
		if i := slices.IndexFunc(command, func(e bson.E) bool { return e.Key == "$db" }); i >= 0 {
			database = fmt.Sprint(command[i].Value)
			command = slices.Delete(command, i, i+1)
		}

		reply, err := c.Database(database).RunCommand(ctx, command).Raw()
		if err != nil {
			return "", fmt.Errorf("run %q on %s: %w", line, d.Name, err)
		}

		text, err := bson.MarshalExtJSON(reply, false, false)
		if err != nil {
			return "", err
		}
		replies = append(replies, string(text))
	}
	return strings.Join(replies, "\n"), nil
}
