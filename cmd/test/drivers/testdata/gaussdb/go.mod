module github.com/mooring-dev/mooring/cmd/test/drivers/testdata/gaussdb

go 1.27.0

require gitee.com/opengauss/openGauss-connector-go-pq v1.0.4

require (
	github.com/tjfoc/gmsm v1.4.1 // indirect
	golang.org/x/crypto v0.0.0-20210711020723-a769d52b0f97 // indirect
	golang.org/x/text v0.3.3 // indirect
	golang.org/x/xerrors v0.0.0-20200804184101-5ec99f83aff1 // indirect
)
