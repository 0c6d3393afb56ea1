package page

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strings"

	g "maragu.dev/gomponents"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// downloadLink exports the whole search, whichever of its pages is shown.
func (p *recordsPage) downloadLink(format string) g.Node {
	v := p.pinned()
	v.search = maps.Clone(v.search)
	v.search["export"] = format
	return button(v.url(), "Export "+strings.ToUpper(format), g.Attr("download"))
}

// download writes each page of the search as it arrives, so that a large export needs no more memory than a small one.
func (p *recordsPage) download(
	ctx context.Context, format string, search query.RecordSource, spec query.RecordsRequest,
) (Main, error) {
	m := Main{File: "records-" + p.namespace + "-" + p.to.Format("20060102-1504") + "." + format}
	switch format {
	case "csv":
		m.contentType = "text/csv"
		m.content = func(w io.Writer) error { return writeRecordsCSV(ctx, w, search, spec) }
	case "json":
		m.contentType = "application/json"
		m.content = func(w io.Writer) error { return writeRecordsJSON(ctx, w, search, spec) }
	default:
		return Main{}, fmt.Errorf("%w: export=%q must be csv or json", errInvalid, format)
	}
	return m, nil
}

func writeRecordsCSV(ctx context.Context, w io.Writer, search query.RecordSource, spec query.RecordsRequest) error {
	// Without a byte order mark, Excel does not read the file as UTF-8.
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return err
	}

	_, err := query.ExportCSV(ctx, w, search, spec, query.MaxExported, func(int, int) {})
	return err
}

// writeRecordsJSON writes a query.Records whose first field is the records.
func writeRecordsJSON(ctx context.Context, w io.Writer, search query.RecordSource, spec query.RecordsRequest) error {
	if _, err := io.WriteString(w, `{"records":[`); err != nil {
		return err
	}

	comma := ""
	summary, err := query.EachPage(ctx, search, spec, query.MaxExported, func(page *query.Records) error {
		if len(page.Records) == 0 {
			return nil
		}

		list, err := json.Marshal(page.Records)
		if err != nil {
			return err
		}

		_, err = fmt.Fprintf(w, "%s%s", comma, list[1:len(list)-1])
		comma = ","
		return err
	})
	if err != nil {
		return err
	}

	fields, err := json.Marshal(summary)
	if err != nil {
		return err
	}

	_, err = fmt.Fprintf(w, "],%s\n", fields[1:])
	return err
}
