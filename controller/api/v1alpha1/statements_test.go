package v1alpha1

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTLSTextKeepsItsThreeStates(t *testing.T) {
	for text, want := range map[string]StatementsSpec{
		`{"text":"Off"}`: {Text: TextOff}, `{"tlsText":true}`: {TLSText: new(true)}, `{"tlsText":false}`: {TLSText: new(false)},
	} {
		var got StatementsSpec
		require.NoError(t, json.Unmarshal([]byte(text), &got))
		require.Equal(t, want, got)
		again, err := json.Marshal(got)
		require.NoError(t, err)
		require.JSONEq(t, text, string(again))
	}
}
