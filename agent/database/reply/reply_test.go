package reply

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

type account struct {
	Name     string
	CanLogin bool
	Sessions int64
	Limit    *int64
	Roles    []string
}

func TestColumnsAreDecodedByPosition(t *testing.T) {
	rows := Of(
		[]string{"app", "t", "3", "0", `["reader"]`, "ignored"},
		[]string{"", "0", "", "", ""},
	)

	accounts, err := All[account](rows)
	require.NoError(t, err)
	require.Equal(t, []account{{"app", true, 3, new(int64(0)), []string{"reader"}}, {}}, accounts)

	names, err := All[string](rows)
	require.NoError(t, err)
	require.Equal(t, []string{"app", ""}, names)

	columns, err := First[[]string](rows)
	require.NoError(t, err)
	require.Len(t, columns, 6)
}

func TestAMalformedReplyIsAnError(t *testing.T) {
	valid := []string{"app", "1", "3", "", ""}
	for name, row := range map[string][]string{
		"no column":          nil,
		"too few columns":    {"app", "t", "3", ""},
		"not a boolean":      {"app", "secret", "3", "", ""},
		"not a number":       {"app", "t", "secret", "", ""},
		"a fraction":         {"app", "t", "1.5", "", ""},
		"too large a number": {"app", "t", "18446744073709551615", "", ""},
		"not a list":         {"app", "t", "3", "", "{"},
	} {
		accounts, err := All[account](Of(valid, row))
		require.Equal(t, ErrMalformed, err, name)
		require.Empty(t, accounts, name)

		first, err := First[account](Of(row))
		require.Equal(t, ErrMalformed, err, name)
		require.Zero(t, first, name)
	}

	_, err := First[string](Of())
	require.Equal(t, ErrMalformed, err)
	_, err = First[string](Of(nil))
	require.Equal(t, ErrMalformed, err)
}

type failing struct{}

func (failing) Ask(...string) (Rows, error) { return Rows{}, errors.ErrUnsupported }

func TestTheServersErrorIsKept(t *testing.T) {
	_, err := Query[string](failing{}, "SELECT 1")
	require.Equal(t, errors.ErrUnsupported, err)
	_, err = QueryRow[string](failing{}, "SELECT 1")
	require.Equal(t, errors.ErrUnsupported, err)
}
