package importer

import (
	"path"
	"slices"
	"strings"
)

// meshIO reads the fault of an IOChaos.
func (d *draft) meshIO(spec fields) {
	action := spec.text("action")
	methods := d.methods(spec)
	percent := spec.text("percent")
	below := d.relativePath(spec)
	switch action {
	case "latency":
		d.requireAllOperations(spec, percent)
		if below != "" {
			d.widen(spec.at("path"), "diskDelay affects the whole volume", "remove path")
		}
		d.add("disk-delay", map[string]string{"delay": spec.text("delay"), "operations": d.operations(spec, methods)})
		d.note(spec.at("action"), "Mooring delays requests to the volume: cached reads are not delayed, "+
			"and one commit can need several requests")
	case "fault":
		d.meshErrno(spec, methods, percent, below)
	case "mistake":
		if d.operations(spec, methods) == "write" {
			d.reject(spec.at("methods"), "diskCorruption affects only reads: add READ")
		}
		accept := d.acceptDamage(spec.at("action"), "diskCorruption")
		if percent == "" {
			percent = "100"
		}
		d.add("disk-corruption", map[string]string{"accept": accept, "percent": percent, "path": below})
		spec.object("mistake").drop("ignored: Mooring corrupts one byte per read, and no writes", "filling", "maxOccurrences", "maxLength")
	default:
		d.reject(spec.at("action"), "%q is not supported: use latency, fault or mistake", action)
	}
	spec.drop("ignored, as in Chaos Mesh with action "+action, "attr", "mistake", "errno", "delay")
}

// meshBlock reads the fault of a BlockChaos.
func (d *draft) meshBlock(spec fields) {
	if action := spec.text("action"); action != "delay" {
		d.reject(spec.at("action"), "%q is not supported: use delay", action)
		spec.skip()
		return
	}
	if volume := spec.text("volumeName"); volume == "" {
		d.reject(spec.at("volumeName"), "this field is required")
	} else {
		d.widen(spec.at("volumeName"), "diskDelay affects the database's data volume, which may not be "+volume,
			"use an IOChaos with volumePath")
	}

	delay := spec.object("delay")
	d.add("disk-delay", map[string]string{"delay": delay.text("latency"), "operations": "all"})
	delay.drop("ignored: every request has the same delay", "jitter", "correlation")
}

// meshErrno chooses the fault that fails file operations with errno.
func (d *draft) meshErrno(spec fields, methods []string, percent, below string) {
	errno := spec.text("errno")
	at := spec.at("methods")
	includes := func(method string) bool { return len(methods) == 0 || slices.Contains(methods, method) }
	kind := map[string]string{"2": "file-missing", "5": "io-error", "13": "file-denied", "28": "disk-full", "30": "disk-read-only"}[errno]
	switch kind {
	case "":
		d.reject(spec.at("errno"), "%q is not supported: use 2 (ENOENT), 5 (EIO), 13 (EACCES), 28 (ENOSPC) or 30 (EROFS)", errno)
		return
	case "io-error":
		d.add(kind, map[string]string{"operations": d.operations(spec, methods), "percent": percent, "path": below})
		return
	case "disk-full":
		if !includes("write") || !includes("create") {
			d.widen(at, "diskFull fails both writes and file creation", "list WRITE and CREATE")
		}
		d.note(at, "only writes and file creation fail")
	case "disk-read-only":
		if len(methods) > 0 {
			d.widen(at, "diskReadOnly fails every operation that changes a file", "remove methods")
		}
		d.note(at, "only operations that change files fail")
	default:
		if !includes("open") {
			d.reject(at, "with errno %s, Mooring fails only attempts to open files: add OPEN", errno)
		}
		d.note(at, "only attempts to open files fail; files that are already open are not affected")
	}

	d.requireAllOperations(spec, percent)
	if kind != "disk-full" && !d.options.AcceptDamage {
		d.note(spec.at("errno"), "on PostgreSQL table files, %s can cause permanent damage and requires --accept-damage", kind)
	}
	d.add(kind, map[string]string{"path": below})
}

// requireAllOperations checks the percent field for a fault that always affects every operation.
func (d *draft) requireAllOperations(spec fields, percent string) {
	if percent != "" && percent != "100" {
		d.widen(spec.at("percent"), "this fault affects all operations instead of "+percent+"%", "remove percent")
	}
}

const fileMethods = "lookup forget getattr setattr readlink mknod mkdir unlink rmdir symlink rename link open read write " +
	"flush release fsync opendir readdir releasedir fsyncdir statfs setxattr getxattr listxattr removexattr access " +
	"create getlk setlk bmap"

// methods returns the file system operations in lower case.
func (d *draft) methods(spec fields) []string {
	methods := spec.texts("methods")
	for i, method := range methods {
		methods[i] = strings.ToLower(method)
		if !slices.Contains(strings.Fields(fileMethods), methods[i]) {
			d.reject(spec.at("methods"), "%q must be a file system operation, such as READ, WRITE or OPEN", method)
		}
	}
	return methods
}

// operations converts methods to read, write or all.
func (d *draft) operations(spec fields, methods []string) string {
	read := slices.Contains(methods, "read")
	write := slices.Contains(methods, "write")
	if len(methods) == 0 || slices.ContainsFunc(methods, func(m string) bool { return m != "read" && m != "write" }) {
		d.note(spec.at("methods"), "operations other than reads and writes are not affected")
	}

	switch {
	case read && write || len(methods) == 0:
		return "all"
	case read:
		return "read"
	case write:
		return "write"
	}

	d.reject(spec.at("methods"), "this fault affects only reads and writes: add READ or WRITE")
	return ""
}

// relativePath returns the affected path relative to the data directory, or "" for the whole volume.
func (d *draft) relativePath(spec fields) string {
	volume := path.Clean("/" + spec.text("volumePath"))
	given := spec.text("path")
	at := spec.at("path")
	data := path.Clean("/" + d.options.DataDir)
	if volume == "/" {
		d.reject(spec.at("volumePath"), "specify the mount path of the data volume")
		return ""
	}
	if data != volume && !strings.HasPrefix(data, volume+"/") {
		d.reject(spec.at("volumePath"), "Mooring affects only the database's data volume: if it is mounted at %q, "+
			"pass --data-dir with the data directory, which is this path or a directory below it", volume)
		return ""
	}

	if given == "" {
		return ""
	}

	files := strings.TrimSuffix(strings.TrimSuffix(given, "/**/*"), "/**")
	if parent, found := strings.CutSuffix(files, "/*"); found {
		d.widen(at, "* excludes subdirectories in Chaos Mesh, and Mooring includes them", "use "+parent+"/**/*")
		files = parent
	}

	exact := files == given
	files = path.Clean("/" + files)
	if data == volume {
		data = d.postgresDataDir(at, volume, files)
	}

	rest, inside := strings.CutPrefix(files, data+"/")
	switch {
	case exact && (files == volume || files == data):
		d.reject(at, "%q matches only the directory itself: add /**/* to match its files", given)
	case files == volume:
	case files == data:
		d.widen(at, "the fault affects the whole volume, including files outside the data directory", "use "+volume+"/**/*")
	case !inside || rest == "any" || strings.ContainsAny(rest, `*?[]{}\`): // "any" is the parameter value for all files
		d.reject(at, "%q must be one file or one directory below the data directory %s", given, data)
	case exact:
		d.note(at, "converted to %s, relative to the data directory %s; if this is a directory, its files are affected too", rest, data)
		return rest
	default:
		d.note(at, "converted to %s, relative to the data directory %s", rest, data)
		return rest
	}
	return ""
}

// postgresDataDir corrects a --data-dir that names the mount point, if the path contains a directory that exists
// only at the top of a PostgreSQL data directory.
func (d *draft) postgresDataDir(at, volume, files string) string {
	for _, name := range []string{"pg_wal", "pg_xact", "pg_multixact", "pg_subtrans", "pg_replslot", "pg_tblspc"} {
		if parent, _, found := strings.Cut(files+"/", "/"+name+"/"); found && strings.HasPrefix(parent, volume+"/") {
			d.note(at, "using %s as the data directory instead of %s, because it contains %s", parent, volume, name)
			return parent
		}
	}
	return volume
}
