package cluster

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTogetherReturnsTheFirstError(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	err := together(ctx, cancel,
		func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		func(context.Context) error { return os.ErrClosed },
	)
	require.ErrorIs(t, err, os.ErrClosed)
}

func TestDecodeSamples(t *testing.T) {
	list, err := decodeSamples(
		[]byte(`{"status":"success","data":{"resultType":"vector","result":[{"metric":{"job":"a"},"value":[1.5,"2.25"]}]}}`))
	require.NoError(t, err)
	require.Equal(t, []Sample{{map[string]string{"job": "a"}, 2.25}}, list)
	_, err = decodeSamples([]byte(`{"data":{"resultType":"matrix"}}`))
	require.ErrorContains(t, err, `"matrix", not a vector`)
	_, err = decodeSamples([]byte(`{"data":{"resultType":"vector","result":[{"value":[1,2]}]}}`))
	require.ErrorContains(t, err, "decode Prometheus' answer")
}
