package monitoring

import "fmt"

// digestPage shows one statement digest, or compares several.
func digestPage() Dashboard {
	const byOne = "node, instance, digest"
	name := "{{digest}} {{instance}}"
	info := fmt.Sprintf("max by (digest, db_operation_name, query) (db_query_digest_info{%s})", chosenDigest)
	calls := countRate(digests, chosenDigest, byOne, window)
	seconds := sumRate(digests, chosenDigest, byOne, window)
	load := loadOfDigests(chosenDigest, byOne, window)
	return Dashboard{
		UID: uidDigest, Title: "Mooring / Digest", Description: "Call rate and duration of one statement digest, by instance.",
		Variables: append(locationVariables(),
			Variable{
				Name:   "instance",
				Label:  "Instance",
				Metric: `mooring_instance_info{node=~"$node",namespace=~"$namespace"}`,
				By:     "instance",
				All:    true,
			},
			Variable{Name: "digest", Label: "Digest", Metric: fmt.Sprintf("%s{%s}", digestLoad, chosen), By: "digest", All: true}),
		Rows: []Row{
			{"Statement", []Panel{
				table("Text", 24, Query{Expr: info}).hiding("Value").tall(7).
					about("Normalized text without literals. Special digests: other (not tracked individually), unsampled (text not read), tls (encrypted), none (no text) and batch (pipelines with unknown members)."),
			}},
			{"Over time", []Panel{
				lines("Load", "short", 12, q(load, name)).linked(toInstance()).about("Average number of these statements in progress."),
				lines("Calls/s", "ops", 12, q(withBatched(calls, rate(batched, chosenDigest, byOne, window)), name)).linked(toInstance()),
				lines("Mean duration", "s", 12, q(share(seconds, calls), name)).linked(toInstance()),
				lines("Share of the instance's load", "percentunit", 12,
					q(fmt.Sprintf("(%s) / on (node, instance) group_left () ((%s) > 0)", load,
						loadOfInstances(chosen, "node, instance", window)), name)).upTo(1),
				lines("Rows per call", "short", 12,
					q(share(ofDigests(panelRate, "db_query_digest_rows_total", chosenDigest, byOne), calls), name)).
					about("Rows returned or affected, if the protocol reports them."),
				lines("Errors/s", "ops", 12, q(knownDigestErrors(panelRate, chosenDigest, byOne), name)).
					orUnknown().about(aboutUnread),
				lines("Finished statements by wait class", "short", 12,
					q(rate("db_query_digest_time_seconds_total", and(chosenDigest, atDataNodes), "wait_class", window),
						"{{wait_class}}")).stacked().about(aboutWaitClasses),
				lines("Abandoned/s", "ops", 12, q(rate("db_query_digest_abandoned_total", chosenDigest, byOne, window), name)).
					about("Calls whose client was gone before the reply."),
			}},
			{"By instance", []Panel{
				table("Totals for the last hour", 24,
					column(withBatched(countIncrease(digests, chosenDigest, byOne), increase(batched, chosenDigest, byOne)), "Calls",
						"short"),
					column(sumIncrease(digests, chosenDigest, byOne), "Time", "s"),
					column(share(sumIncrease(digests, chosenDigest, byOne), countIncrease(digests, chosenDigest, byOne)), "Mean", "s",
						lowerIsBetter(0.1, 1)...),
					column(ofDigests(increase, "db_query_digest_rows_total", chosenDigest, byOne), "Rows", "short"),
					column(knownDigestErrors(increase, chosenDigest, byOne), "Errors", "short", lowerIsBetter(1, 100)...),
				).orUnknown().linked(toInstance()).tall(12),
			}},
		},
	}
}

// hour is the window for the totals in tables.
const hour = "1h"

func increase(counter, selector, by string) string {
	return fmt.Sprintf("sum by (%s) (increase(%s%s[%s]))", by, counter, braces(selector), hour)
}

func countIncrease(histogram, selector, by string) string {
	return either(increase(histogram+"_count", selector, by),
		fmt.Sprintf("sum by (%s) (histogram_count(increase(%s%s[%s])))", by, histogram, braces(selector), hour))
}

func sumIncrease(histogram, selector, by string) string {
	return either(increase(histogram+"_sum", selector, by),
		fmt.Sprintf("sum by (%s) (histogram_sum(increase(%s%s[%s])))", by, histogram, braces(selector), hour))
}
