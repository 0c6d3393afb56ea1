package probe

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyOrdinaryStatementsAreLearned(t *testing.T) {
	for text, want := range map[string]string{
		"(select ?) union (select ?)": "select", "update t set a = ?": "update", "begin": "txn",
		"set role x": "", "commit prepared ?": "", "selection": "", "begin not atomic": "", "": "",
	} {
		var got string
		if operation, ok := learnedOperation(text); ok {
			got = operationName(operation)
		}
		assert.Equal(t, want, got, text)
	}
}
