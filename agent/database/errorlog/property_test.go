package errorlog

import (
	"strings"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

func TestRandomLinesEndAndAllocateInProportion(t *testing.T) {
	g := parsertest.Grammar{
		Starts: []string{
			"", pgPrefix, criPrefix, dockerPrefix + `"`, `{"t":`, "1:M 05 Jan 2027 10:00:00.000 # ", "2027-01-05 10:00:00 UTC,",
		},
		Tokens: strings.Split(`2027-01-05|[77]|[|]|] [|ERROR|FATAL|LOG|Warning|:  |,|,ERROR,XX001,"|"|"}|{|"s":"|"msg":"|\n|`+
			`"error_severity":"|"message":"|stdout|F|mysqld got signal|InnoDB: |XX001|: |could not|index|invalid page in block|é|`+
			"\t|\x00|\xff|\n", "|"),
		BytesPerByte: 32,
	}
	parsertest.Check(t, g, func(line string) {
		for _, x := range []*table{postgres, mysql, tidb, redis, mongo, pgBouncer} {
			x.count([]byte(line), &reading{})
		}
	})
}
