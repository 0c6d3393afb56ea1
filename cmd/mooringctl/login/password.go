package login

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
)

// passwordPrefix has each class of characters that a server's password rules can require.
const passwordPrefix = "Mg7_"

var generated = regexp.MustCompile(`^` + passwordPrefix + `[A-Z2-7]{26,}$`)

// NewPassword returns a random password that needs no quoting.
func NewPassword() string { return passwordPrefix + rand.Text() }

// Generated reports whether NewPassword made a password. No other is ever printed.
func Generated(password string) bool { return generated.MatchString(password) }

// scramVerifier returns a password as PostgreSQL stores it (RFC 5803), so that the server's log cannot reveal it.
func scramVerifier(password string) (string, error) {
	const iterations = 4096
	salt := []byte(rand.Text())
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("hash the password: %w", err)
	}

	derive := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored := sha256.Sum256(derive("Client Key"))

	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(stored[:]), encode(derive("Server Key"))), nil
}
