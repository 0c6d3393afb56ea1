package page

import (
	"crypto/sha256"
	"encoding/base64"
	"io"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// Export writes the instance pages of a period as one self-contained file. It shows times in the zone of now.
func Export(w io.Writer, from, to, now time.Time, pods ...*query.PodPeriod) error {
	var names []string
	var body g.Group
	for _, p := range pods {
		v := view{namespace: p.Instance.Namespace, pod: p.Instance.Pod, now: now, export: true}.between(from, to)
		names = append(names, v.pod)
		for _, server := range p.Instances {
			body = append(body, newInstancePage(v, p, server).draw())
		}
	}
	return writeExport(w, Main{title: joinNames(names), body: body})
}

// writeExport embeds the style and the script. The file's own policy lets it run nothing else and load nothing.
func writeExport(w io.Writer, m Main) error {
	hash := func(s string) string {
		sum := sha256.Sum256([]byte(s))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	script := exportScript()
	policy := []string{"default-src 'none'", "style-src " + hash(Stylesheet()), "script-src " + hash(script)}
	return writeHTML(w, m.title,
		g.Group{
			h.Meta(g.Attr("http-equiv", "Content-Security-Policy"), h.Content(strings.Join(policy, "; "))),
			h.StyleEl(g.Raw(Stylesheet())),
		},
		h.Class("export"), h.Main(m.body),
		h.Footer(note("Exported from Mooring. This file can contain statement texts, user names and client addresses. "+
			"Session IDs may have been reused since.")),
		h.Script(g.Raw(script)),
	)
}
