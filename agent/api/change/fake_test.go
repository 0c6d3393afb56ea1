package change

const boot = "boot-1"

func writes(id string, names ...string) *Operation {
	op := &Operation{ID: id, Kind: "resize", Instance: "db", BootID: boot}
	for _, n := range names {
		op.Changes = append(op.Changes, Change{Class: File, File: &FileChange{Path: n, New: id + " " + n}})
	}
	return op
}
