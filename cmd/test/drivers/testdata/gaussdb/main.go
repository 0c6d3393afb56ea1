// Command gaussdb runs openGauss's own Go connector ("connect PORT") against a scripted server ("serve PORT").
package main

import (
	"database/sql"
	"log"
	"os"

	_ "gitee.com/opengauss/openGauss-connector-go-pq"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: gaussdb serve|connect PORT")
	}
	run := connect
	if os.Args[1] == "serve" {
		run = serve
	}
	if err := run(os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func connect(port string) error {
	db, err := sql.Open("opengauss", "host=127.0.0.1 user=app password=hush dbname=shop sslmode=disable port="+port)
	if err != nil {
		return err
	}
	defer db.Close()
	for range 20 {
		for _, text := range []string{
			`UPDATE "accounts" SET "note" = "hush" WHERE id = $1`, `UPDATE "orders" SET "note" = $1`, "BEGIN transfer($1); END;",
		} {
			if _, err := db.Exec(text, "hush"); err != nil {
				return err
			}
		}
	}
	return nil
}
