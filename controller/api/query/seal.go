package query

import (
	"bytes"
	"compress/gzip"
	"crypto/ecdh"
	"crypto/hpke"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

const (
	// maxSealed keeps the object, with the reply in base64, below 1 MiB. etcd accepts 1.5 MiB by default.
	maxSealed = 700 << 10
	maxOpened = 256 << 20
	keyInfo   = "mooring.dev/v1alpha1 DiagnosticQuery"
)

func kem() hpke.KEM { return hpke.DHKEM(ecdh.P256()) }

// Seal encodes a reply as JSON, compresses it, and encrypts it for the public key of a query.
func Seal(publicKey []byte, reply any) ([]byte, error) {
	key, err := kem().NewPublicKey(publicKey)
	if err != nil {
		return nil, errors.New("spec.publicKey is not a P-256 key: create queries with kubectl mooring")
	}

	level := gzip.DefaultCompression
	page, isRecords := reply.(**Records)
	if isRecords && (*page).Packed != nil { // only its base64 is left to compress
		level = gzip.HuffmanOnly
	}

	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, level)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(json.NewEncoder(w).Encode(reply), w.Close()); err != nil {
		return nil, fmt.Errorf("encode the reply: %w", err)
	}
	if b.Len() > maxSealed {
		return nil, fmt.Errorf("the reply exceeds %d KiB: select one namespace, policy or pod", maxSealed>>10)
	}
	return hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(keyInfo), b.Bytes())
}

func open(key hpke.PrivateKey, sealed []byte, reply any) error {
	compressed, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(keyInfo), sealed)
	if err != nil {
		return fmt.Errorf("decrypt the reply: %w", err)
	}

	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, maxOpened)).Decode(reply)
	}
	if err != nil {
		return fmt.Errorf("decode the reply: %w", err)
	}
	return nil
}
