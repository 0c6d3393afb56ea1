package query

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// MaxExported is the largest number of records that a command or a page reads for one search.
const MaxExported = 100_000

// RecordSource answers one query of type Records.
type RecordSource func(context.Context, RecordsRequest) (*Records, error)

// EachPage passes the pages of a search to visit, up to limit records in all. It requests a page while visit handles
// the previous one. The result has the count and what any page lacks, but no records.
func EachPage(ctx context.Context, ask RecordSource, spec RecordsRequest, limit int, visit func(*Records) error) (*Records, error) {
	var summary *Records

	pages := make(chan *Records)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer close(pages)
		return fetchPages(ctx, ask, spec.Clone(), limit, pages)
	})
	group.Go(func() error {
		for page := range pages {
			err := page.unpack()
			if err != nil {
				return err
			}

			if summary == nil {
				summary = new(*page)
			} else {
				summary.addFailures(page)
			}

			err = visit(page)
			if err != nil {
				return err
			}
		}
		return nil
	})

	err := group.Wait()
	if err != nil {
		return nil, err
	}

	summary.Records = nil
	summary.Next = ""
	summary.conclude()
	return summary, nil
}

func fetchPages(ctx context.Context, ask RecordSource, spec RecordsRequest, limit int, pages chan<- *Records) error {
	for {
		spec.Records.Limit = int32(min(limit, v1alpha1.MaxRecords))

		page, err := ask(ctx, spec)
		if err != nil {
			return err
		}

		limit -= page.length()
		next := page.Next

		select {
		case pages <- page:
		case <-ctx.Done():
			return ctx.Err()
		}

		if limit <= 0 || next == "" {
			return nil
		}

		spec.Records.Cursor = next
		spec.Records.Uncounted = true
	}
}

// AllRecords returns a search in one reply, with up to limit records.
func AllRecords(ctx context.Context, ask RecordSource, spec RecordsRequest, limit int) (*Records, error) {
	var records []Record

	all, err := EachPage(ctx, ask, spec, limit, func(page *Records) error {
		records = append(records, page.Records...)
		return nil
	})
	if err != nil {
		return nil, err
	}

	all.Records = records
	return all, nil
}
