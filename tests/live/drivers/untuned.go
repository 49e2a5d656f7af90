// Sessions of pgx that set no timeout. helpers/drivers.py describes the arguments.
//
// usage: untuned [kept|each RECORD FIRST_ID STRING]...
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

const pause = 50 * time.Millisecond

// The clock of the tests counts from the boot.
func nowUs() int64 {
	var seconds float64
	text, _ := os.ReadFile("/proc/uptime")
	fmt.Sscan(string(text), &seconds)
	return int64(seconds * 1e6)
}

func write(mode, path, first, dsn string) {
	record, err := os.Create(path)
	if err != nil {
		log.Fatal(err)
	}
	var session *pgx.Conn
	for id, _ := strconv.ParseInt(first, 10, 64); ; id++ {
		sentUs, outcome := nowUs(), "ok"
		if session == nil {
			session, err = pgx.Connect(context.Background(), dsn)
		}
		if err == nil {
			_, err = session.Exec(context.Background(), fmt.Sprintf("INSERT INTO live_rows VALUES (%d, %d, 'pgx')", id, sentUs))
		}
		if err != nil {
			outcome = "unknown"
			fmt.Fprintln(os.Stderr, id, err)
		}
		fmt.Fprintln(record, id, sentUs, nowUs(), outcome, "pgx - 0 -")
		if session != nil && (mode == "each" || err != nil) {
			session.Close(context.Background())
			session = nil
		}
		time.Sleep(pause)
	}
}

func main() {
	for words := os.Args[1:]; len(words) > 0; words = words[4:] {
		go write(words[0], words[1], words[2], words[3])
	}
	select {}
}
