package archive

import (
	"context"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func TestADirectoryHoldsWholeFiles(t *testing.T) {
	dir := t.TempDir()
	a, err := Open(dir)
	require.NoError(t, err)
	for _, text := range []string{"a long first text", "second"} {
		require.NoError(t, a.Put(t.Context(), "db/x.html", []byte(text)))
		got, err := os.ReadFile(filepath.Join(dir, "db/x.html"))
		require.NoError(t, err)
		require.Equal(t, text, string(got))
	}
	info, err := os.Stat(filepath.Join(dir, "db/x.html"))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o644), info.Mode())
	require.Equal(t, "file://"+dir+"/db/x.html", a.URL("db/x.html"))

	require.NoError(t, os.Mkdir(filepath.Join(dir, "db/taken"), 0o755))
	require.Error(t, a.Put(t.Context(), "db/taken", []byte("x")))
	left, err := os.ReadDir(filepath.Join(dir, "db"))
	require.NoError(t, err)
	require.Len(t, left, 2, "a file that could not be put in its place is left behind")
}

func TestNamesDoNotLeaveTheDirectory(t *testing.T) {
	dir := t.TempDir()
	outside := t.TempDir()
	require.NoError(t, os.Symlink(outside, filepath.Join(dir, "link")))
	a, err := Open(dir)
	require.NoError(t, err)
	for _, name := range []string{"../x", "/x", "db/../../x", "", ".", "link/x"} {
		require.Error(t, a.Put(t.Context(), name, []byte("x")), name)
	}
	there, err := os.ReadDir(outside)
	require.NoError(t, err)
	require.Empty(t, there)
}

func TestHungDirectoryDoesNotBlock(t *testing.T) {
	a, err := Open(t.TempDir())
	require.NoError(t, err)
	hang := make(chan struct{})
	a.put = cancelable(func(string, []byte) error {
		<-hang
		return nil
	})
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		err := a.Put(ctx, "x", nil)
		cancel()
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "did not respond")
	}

	close(hang)
	require.NoError(t, a.Put(t.Context(), "x", nil))
}

// bucket serves an S3 store with the bucket "drills", and returns its address and what
// it holds.
func bucket(t *testing.T) (endpoint string, store *s3mem.Backend) {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "who")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	store = s3mem.New()
	require.NoError(t, store.CreateBucket("drills"))
	s3 := gofakes3.New(store).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=who/") {
			http.Error(w, "", http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://"), store
}

func TestABucketHoldsFiles(t *testing.T) {
	endpoint, store := bucket(t)
	for prefix, key := range map[string]string{"": "db/x.html", "/prod/eu/": "prod/eu/db/x.html"} {
		a, err := Open("s3://drills" + prefix + "?insecure=true&endpoint=" + endpoint)
		require.NoError(t, err)
		for _, text := range []string{"first", "second"} {
			require.NoError(t, a.Put(t.Context(), "db/x.html", []byte(text)))
			o, err := store.GetObject("drills", key, nil)
			require.NoError(t, err)
			got := make([]byte, o.Size)
			_, err = o.Contents.Read(got)
			require.NoError(t, err)
			require.Equal(t, text, string(got))
			require.Equal(t, "text/html; charset=utf-8", o.Metadata["Content-Type"])
		}
		require.Equal(t, "s3://drills/"+key, a.URL("db/x.html"))
	}

	a, err := Open("s3://others?insecure=true&region=eu-west-1&endpoint=" + endpoint)
	require.NoError(t, err)
	require.ErrorContains(t, a.Put(t.Context(), "x", nil), "bucket")
}

func TestAnImageWithoutAuthoritiesKnowsThePublicOnes(t *testing.T) {
	none := x509.NewCertPool()
	own := x509.NewCertPool()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	own.AddCert(server.Certificate())
	got, err := rootCAs(own)
	require.NoError(t, err)
	require.True(t, got.Equal(own))

	got, err = rootCAs(none)
	require.NoError(t, err)
	for r := range bundle.Roots() {
		c, err := x509.ParseCertificate(r.Certificate)
		require.NoError(t, err)
		if c.Subject.CommonName == "Amazon Root CA 1" {
			_, err = c.Verify(x509.VerifyOptions{Roots: got})
			require.NoError(t, err)
			return
		}
	}
	require.Fail(t, "the authority of Amazon's buckets is not known")
}

func TestInvalidLocations(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	for where, says := range map[string]string{
		"":                                      "neither an absolute directory nor s3://BUCKET/PREFIX",
		"reports":                               "neither an absolute directory nor s3://BUCKET/PREFIX",
		"https://drills":                        "neither an absolute directory nor s3://BUCKET/PREFIX",
		file:                                    "is not a directory",
		file + "s":                              "is the volume mounted?",
		"s3://":                                 "bucket",
		"s3://x:9000/":                          "bucket",
		"s3://who:secret@drills":                "AWS_SECRET_ACCESS_KEY",
		"s3://who:secr%zzet@drills":             "parse bucket URL",
		"s3://drills/../x":                      "not a plain path",
		"s3://drills?insecure=maybe":            "neither true nor false",
		"s3://drills?secure=true":               `unknown bucket parameter "secure"`,
		"s3://drills?endpoint=s3.example.com/x": "endpoint",
		"s3://drills/" + strings.Repeat("x", 1000): "the maximum is 670",
	} {
		_, err := Open(where)
		require.ErrorContains(t, err, says, where)
		require.NotContains(t, err.Error(), "secr%")
	}

	_, err := Open("s3://drills")
	require.NoError(t, err, "the rest has defaults")
}
