package archive

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"mime"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// attempts limits the tries of one request. It is low because the caller schedules its own retries.
const attempts = 3

func openBucket(where string) (*Archive, error) {
	u, err := url.Parse(where)
	if err != nil {
		var bad *url.Error // its message repeats the URL, which may contain credentials
		if errors.As(err, &bad) {
			err = bad.Err
		}
		return nil, fmt.Errorf("parse bucket URL: %w", err)
	}
	if u.User != nil {
		return nil, errors.New("the bucket URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if err := s3utils.CheckValidBucketNameStrict(u.Host); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", u.Host, err)
	}
	prefix := strings.Trim(u.Path, "/")
	if prefix != "" && !fs.ValidPath(prefix) {
		return nil, fmt.Errorf("prefix %q is not a plain path", prefix)
	}
	endpoint, options, err := optionsOf(u.RawQuery)
	if err != nil {
		return nil, err
	}
	transport, err := minio.DefaultTransport(options.Secure)
	if err != nil {
		return nil, fmt.Errorf("create S3 transport: %w", err)
	}
	if options.Secure && transport.TLSClientConfig.RootCAs == nil {
		system, err := x509.SystemCertPool()
		if err != nil {
			return nil, fmt.Errorf("read the system's CA certificates: %w", err)
		}

		transport.TLSClientConfig.RootCAs, err = rootCAs(system)
		if err != nil {
			return nil, err
		}
	}
	options.Transport = transport
	c, err := minio.New(endpoint, options)
	if err != nil {
		return nil, fmt.Errorf("endpoint %q: %w", endpoint, err)
	}
	return &Archive{at: &url.URL{Scheme: "s3", Host: u.Host, Path: "/" + prefix},
		put: func(ctx context.Context, name string, data []byte) error {
			_, err := c.PutObject(ctx, u.Host, path.Join(prefix, name), bytes.NewReader(data), int64(len(data)),
				minio.PutObjectOptions{ContentType: mime.TypeByExtension(path.Ext(name))})
			return err
		}}, nil
}

// rootCAs returns the system's CA certificates. If there are none, as in the controller's image, it
// returns the embedded Mozilla bundle.
func rootCAs(system *x509.CertPool) (*x509.CertPool, error) {
	if !system.Equal(x509.NewCertPool()) {
		return system, nil
	}

	known := x509.NewCertPool()
	for r := range bundle.Roots() {
		c, err := x509.ParseCertificate(r.Certificate)
		if err != nil {
			return nil, fmt.Errorf("read CA certificates: %w", err)
		}
		if r.Constraint == nil {
			known.AddCert(c)
		} else {
			known.AddCertWithConstraint(c, r.Constraint)
		}
	}
	return known, nil
}

// optionsOf parses the query parameters of a bucket URL.
func optionsOf(query string) (endpoint string, o *minio.Options, err error) {
	settings, err := url.ParseQuery(query)
	if err != nil {
		return "", nil, fmt.Errorf("parse bucket URL parameters: %w", err)
	}

	endpoint = "s3.amazonaws.com"
	o = &minio.Options{
		Creds:  credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}),
		Secure: true, MaxRetries: attempts,
	}
	for name, values := range settings {
		value := values[len(values)-1]
		switch name {
		case "endpoint":
			endpoint = value
		case "region":
			o.Region = value
		case "insecure":
			insecure, err := strconv.ParseBool(value)
			if err != nil {
				return "", nil, fmt.Errorf("insecure=%q is neither true nor false", value)
			}
			o.Secure = !insecure
		default:
			return "", nil, fmt.Errorf("unknown bucket parameter %q: use endpoint, region or insecure", name)
		}
	}
	return endpoint, o, nil
}
