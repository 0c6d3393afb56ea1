package screen

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestMemoryInPlainBytesGetsAUnit(t *testing.T) {
	for given, want := range map[string]string{"536870912": "512Mi", "8Gi": "8Gi", "2G": "2G"} {
		require.Equal(t, want, MemoryQuantity(new(resource.MustParse(given))))
	}
	require.Empty(t, MemoryQuantity(nil))
}
