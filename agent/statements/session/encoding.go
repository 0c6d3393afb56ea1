package session

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
)

// decode converts a text of a GBK or GB18030 session to UTF-8. It returns nil for a text with binary data, where
// the server may find other character boundaries, and for what looks like Chinese in UTF-8, because a server can
// ignore the client's choice. Decoding either could consume a backslash and reveal a literal.
func decode(encoding string, text []byte, truncated bool) []byte {
	switch strings.ToLower(encoding) {
	case "gbk", "gb18030", "gb2312":
	default:
		return nil
	}
	if truncated { // perhaps inside a character
		text = bytes.TrimRightFunc(text, func(r rune) bool { return r >= '0' })
	}
	// Some GBK characters are also two-byte characters of UTF-8, with the same boundaries.
	if utf8.Valid(text) && bytes.ContainsFunc(text, func(r rune) bool { return utf8.RuneLen(r) > 2 }) {
		return nil
	}

	decoded, err := simplifiedchinese.GB18030.NewDecoder().Bytes(text)
	if err != nil || bytes.ContainsRune(decoded, utf8.RuneError) {
		return nil
	}
	return decoded
}
