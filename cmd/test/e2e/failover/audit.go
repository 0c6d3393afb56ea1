package failover

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// auditTrigger makes PostgreSQL record each of the canary's inserts twice. The row is lost if the insert is, but
// outlives the canary's cleanup. The file is outside the data directory, so it also survives pg_rewind.
const auditTrigger = `
DROP TABLE IF EXISTS audit;
CREATE TABLE audit (number bigint);
CREATE OR REPLACE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  INSERT INTO audit VALUES (NEW.number);
  EXECUTE format('COPY (SELECT WHERE false) TO %L', '/var/lib/postgresql/data/audit/' || NEW.number);
  RETURN NULL;
END $$;
CREATE OR REPLACE TRIGGER audit AFTER INSERT ON mooring_canary
  FOR EACH ROW WHEN (NEW.number > 0) EXECUTE FUNCTION audit();`

// startAudit has the CloudNativePG servers record the writes of the next experiment's canary.
func (s *suite) startAudit(ctx context.Context) error {
	const script = "for v in /state/volumes/orders-*; do rm -rf $v/audit && mkdir -m 777 $v/audit || exit; done"
	if _, err := onEveryNode(ctx, script); err != nil {
		return err
	}
	_, err := s.psql(ctx, "mooring_canary", auditTrigger)
	return err
}

// stopAudit returns the numbers that some server inserted and that the current primary never committed.
func (s *suite) stopAudit(ctx context.Context) (sets.Set[string], error) {
	inserted, err := onEveryNode(ctx, "for v in /state/volumes/orders-*; do ls $v/audit || exit; done")
	if err != nil {
		return nil, err
	}
	kept, err := s.psql(ctx, "mooring_canary", "DROP TRIGGER audit ON mooring_canary; SELECT number FROM audit")
	if err != nil {
		return nil, err
	}
	return sets.New(inserted...).Delete(strings.Fields(kept)...), nil
}

// onEveryNode runs a script and returns the words that it printed.
func onEveryNode(ctx context.Context, script string) (words []string, err error) {
	for _, m := range node.Failover().Members() {
		out, err := node.NewClient(m.Address()).Must(ctx, script)
		if err != nil {
			return nil, err
		}
		words = append(words, strings.Fields(out)...)
	}
	return words, nil
}
