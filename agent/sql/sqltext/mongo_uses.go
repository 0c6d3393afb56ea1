package sqltext

import "strings"

var (
	// collectionDeeds has the commands whose first value is a collection.
	collectionDeeds = effectsByKeyword(map[Deeds]string{
		Reads:           "find aggregate count distinct mapreduce",
		Writes:          "insert update delete",
		Reads | Writes:  "findandmodify",
		Reads | Defines: "clonecollectionascapped",
		Defines: `create drop createindexes dropindexes deleteindexes collmod converttocapped createsearchindexes
			dropsearchindex`,
	})
	// collectionStages are the stages whose values name collections.
	collectionStages = effectsByKeyword(map[Deeds]string{Reads: "$lookup $graphLookup $unionWith", Writes: "$out $merge"})
	// collectionFields are the fields of commands that name a further collection.
	collectionFields = effectsByKeyword(map[Deeds]string{Reads: "viewOn", Writes: "out", Defines: "toCollection"})
	// mongoHousekeeping are commands that use no collection, and that drivers, tools and other members send all the time.
	// A normalized text does not name them.
	mongoHousekeeping = set(`atlasVersion balancerStatus getClusterParameter getShardMap getShardVersion isdbgrid listShards
		lockInfo replSetGetRBID replSetRequestVotes replSetStepUp shardingState _isSelf`)
)

const (
	// maxStageDepth limits the recursion in a pipeline.
	maxStageDepth = 100
	// hashedElements is how many elements of a command the kernel's hash covers in every mode.
	hashedElements = 250
)

// unseen stands for tables that cannot be named.
var unseen = TableUse{Name: placeholder}

// collectionUses returns the collections in a normalized command.
func collectionUses(normalized string) (uses []TableUse) {
	for strings.HasPrefix(normalized, "explain ") {
		normalized = normalized[len("explain "):]
	}
	command, rest, _ := strings.Cut(normalized, " ")
	name, _, _ := strings.Cut(rest, " ")

	switch command {
	case placeholder, "bulkWrite", "renameCollection":
		return []TableUse{unseen}
	case "dropDatabase":
		return []TableUse{{Name: everyTable, Does: Defines}}
	}

	does, ok := collectionDeeds[strings.ToLower(command)]
	if !ok || name == "" {
		return nil
	}
	uses = []TableUse{{Name: name, Does: does}}
	for stage := range collectionStages {
		if strings.Contains(rest, stage+":") {
			return append(uses, unseen)
		}
	}
	return uses
}

// commandReader finds the collections in the values of a command.
type commandReader struct {
	uses     []TableUse
	elements int
	// inValues is true if the collections depend on more than the normalized text.
	inValues bool
}

// commandUses returns all collections of a command, and whether they can differ between commands of one digest.
func commandUses(text []byte) (uses []TableUse, inValues bool) {
	var r commandReader
	r.command(text, 0)
	return r.uses, r.inValues
}

func (r *commandReader) command(text []byte, depth int) {
	fields := bsonOf(text)
	command, _ := fields.next()
	name := string(command.name)
	does, hasCollection := collectionDeeds[strings.ToLower(name)]

	switch {
	case name == "explain" && command.kind == bsonDocument && depth < maxStageDepth:
		r.command(command.data, depth+1)
		return
	case name == "bulkWrite":
		r.bulkWrite(text)
		return
	case name == "renameCollection":
		r.addNamespace(command, Defines)
		r.addNamespace(element{kind: bsonDocument, data: text}.child("to"), Defines)
		return
	case mongoHousekeeping[name]:
		r.inValues = true
		return
	case !hasCollection, name == "insert", name == "find", name == "update", name == "delete":
		return
	}

	own, named := command.text()
	if named {
		r.uses = append(r.uses, TableUse{Name: own, Does: does})
	}
	for field := range fields.all {
		if fieldDoes, ok := collectionFields[string(field.name)]; ok {
			r.addTarget(field, fieldDoes)
		}
		if string(field.name) == "pipeline" {
			r.stages(field, named, 0)
		}
	}
	if !named || r.elements > hashedElements {
		r.inValues = true
	}
	if isCut(text) && name != "createIndexes" {
		r.add(unseen)
	}
}

// stages searches a pipeline at any depth. named is false if it runs on a whole database.
func (r *commandReader) stages(parent element, named bool, depth int) {
	if depth > maxStageDepth {
		r.add(unseen)
		return
	}

	for e := range parent.children {
		r.elements++
		if does, ok := collectionStages[string(e.name)]; ok {
			r.addTarget(e, does)
		}
		if string(e.name) == "$changeStream" && !named {
			r.add(TableUse{Name: everyTable, Does: Reads})
		}
		r.stages(e, named, depth+1)
	}
}

// addTarget adds the collection that a value names, directly or in one of its fields.
func (r *commandReader) addTarget(value element, does Deeds) {
	r.inValues = true
	for _, field := range []string{"from", "into", "replace", "merge", "reduce", "coll"} {
		if inner := value.child(field); inner.kind != 0 {
			value = inner
		}
	}

	name, ok := value.text()
	switch {
	case ok:
		r.add(TableUse{Name: name, Does: does})
	case value.child("pipeline").kind == 0 && value.child("inline").kind == 0: // these need no collection
		r.add(unseen)
	}
}

// bulkWrite adds the namespaces of a command, which are in a field or in a document sequence.
func (r *commandReader) bulkWrite(text []byte) {
	list := element{kind: bsonDocument, data: text}.child("nsInfo")
	for info := range list.children {
		r.addNamespace(info.child("ns"), Writes)
	}
	if list.kind == 0 || isCut(list.data) {
		r.add(unseen) // the kernel passes on only the start of the command, and no sequence
	}
}

// addNamespace adds a value of the form DATABASE.COLLECTION.
func (r *commandReader) addNamespace(value element, does Deeds) {
	namespace, _ := value.text()
	_, collection, ok := strings.Cut(namespace, ".")
	if !ok {
		r.add(unseen)
		return
	}
	r.add(TableUse{Name: collection, Does: does})
}

func (r *commandReader) add(u TableUse) {
	r.inValues = true
	r.uses = append(r.uses, u)
}
