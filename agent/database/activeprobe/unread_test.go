package activeprobe

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
)

type byCode = map[string]uint64

func TestReportedErrorsCountOnlyIncreases(t *testing.T) {
	var x supplement
	assert.Equal(t, byCode{"other": 0}, x.count(byCode{"OOM": 900}))
	assert.Equal(t, byCode{"OOM": 5, "other": 2}, x.count(byCode{"OOM": 905, "no code": 2}))
	assert.Equal(t, byCode{"OOM": 5, "other": 2}, x.count(byCode{}), "a reset")
	assert.Nil(t, x.count(nil))
	assert.Equal(t, byCode{"OOM": 5, "other": 2}, x.count(byCode{"OOM": 70}), "after a gap")
	many := byCode{}
	for i := range 3 * maxErrorCodes {
		many[strconv.Itoa(i)] = 1
	}
	assert.Len(t, x.count(many), maxErrorCodes+1)
}

func TestMySQLWarningsAreNotErrors(t *testing.T) {
	var e mysqlErrors
	assert.Empty(t, e.update(3, byCode{"1146": 3}))
	assert.Equal(t, byCode{"1146": 10, "other": 0}, e.update(13, byCode{"1146": 13, "1287": 500}), "a deprecation")
	assert.Equal(t, byCode{"1146": 10, "other": 1}, e.update(14, byCode{"1146": 13, "1062": 500}), "INSERT IGNORE")
	assert.Equal(t, byCode{"1146": 20, "other": 1}, e.update(24, byCode{"1146": 23, "1366": 500}), "no strict mode")
}
