package iolatency

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/verifier419"
)

func TestObjectsSuitLinux419(t *testing.T) {
	spec, err := loadIoSync()
	require.NoError(t, err)

	verifier419.Check(t, spec)
}
