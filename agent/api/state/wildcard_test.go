package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMatch(t *testing.T) {
	for pattern, want := range map[string]bool{
		"shop.cards": true, "*": true, "shop.*": true, "*.cards": true, "s*p*s": true, "shop.cards*": true,
		"": false, "shop": false, "shop.card?": false, "*.card": false, "shop.c*.cards": false, "s*x*s": false,
	} {
		assert.Equal(t, want, MatchWildcard(pattern, "shop.cards"), pattern)
	}
}
