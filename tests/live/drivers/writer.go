// An application with pgx that writes one row after another. Its record has the format of writer.c.
//
// usage: writer STRING RECORD FIRST_ID
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v4"
)

const pause = 20 * time.Millisecond
const statementLimit = 3 * time.Second

// The clock of the tests counts from the boot.
func nowUs() int64 {
	var seconds float64
	text, _ := os.ReadFile("/proc/uptime")
	fmt.Sscan(string(text), &seconds)
	return int64(seconds * 1e6)
}

func write(conn *pgx.Conn, id int64, record *os.File) error {
	limited, cancel := context.WithTimeout(context.Background(), statementLimit)
	defer cancel()
	sentUs := nowUs()
	_, err := conn.Exec(limited, "INSERT INTO live_rows (id, sent_us, host) VALUES ($1, $2, 'pgx')", id, sentUs)
	if err == nil {
		fmt.Fprintln(record, id, sentUs, nowUs(), "ok pgx - 0 -")
	}
	return err
}

func main() {
	record, err := os.Create(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	id, _ := strconv.ParseInt(os.Args[3], 10, 64)
	for {
		conn, err := pgx.Connect(context.Background(), os.Args[1])
		for ; err == nil; id++ {
			err = write(conn, id, record)
			time.Sleep(pause)
		}
		log.Print(err)
		if conn != nil {
			go conn.Close(context.Background())
		}
		time.Sleep(pause)
	}
}
