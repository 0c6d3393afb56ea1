package importer

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
)

// report collects the warnings and errors of one experiment. The steps of a workflow share one report.
type report struct {
	document *manifest.Document
	// source names the experiment, such as NetworkChaos/slow.
	source string
	// open are the objects that were read, for finding unknown fields.
	open           []fields
	notes, reasons []string
}

func (r *report) message(path, text string) string {
	return r.document.Position(path) + ": " + r.source + ": " + strings.TrimPrefix(path+": "+text, ": ")
}

// note warns about a difference in behavior.
func (r *report) note(path, format string, args ...any) {
	r.notes = append(r.notes, r.message(path, fmt.Sprintf(format, args...)))
}

// reject rejects the experiment.
func (r *report) reject(path, format string, args ...any) {
	r.reasons = append(r.reasons, r.message(path, fmt.Sprintf(format, args...)))
}

// rejectUnknown rejects the fields that were never read. A misspelled restriction would widen the fault.
func (r *report) rejectUnknown() {
	for _, f := range r.open {
		for _, name := range f.names() {
			r.reject(f.at(name), "%s", manifest.UnknownField(name, *f.known))
		}
	}
	r.open = nil
}

// widen handles a restriction that Mooring cannot express. remedy is the change to the file that avoids it.
func (d *draft) widen(path, effect, remedy string) {
	if d.options.AllowWider {
		d.note(path, "wider than the original: %s", effect)
		return
	}
	d.reject(path, "the result would be wider than the original, because %s: %s, or pass --allow-wider", effect, remedy)
}

// acceptDamage returns the accept parameter of a fault that requires it.
func (d *draft) acceptDamage(path, fault string) string {
	if !d.options.AcceptDamage {
		d.reject(path, "the equivalent fault, %s, can cause permanent damage: pass --accept-damage to convert it", fault)
	}
	return "damage"
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
