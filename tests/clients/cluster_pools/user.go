// Two workers that commit through the manual's recipe for pgx. Each prints its number after a commit.
package main

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func commit(pool *pgxpool.Pool, sql string, arguments ...any) error {
	return transaction(pool, func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql, arguments...)
		return err
	})
}

func work(pool *pgxpool.Pool, worker int) {
	for range time.Tick(50 * time.Millisecond) {
		if err := commit(pool, "UPDATE counters SET n = n + 1 WHERE worker = $1", worker); err != nil {
			log.Print(err)
		} else {
			fmt.Println(worker)
		}
	}
}

func main() {
	pool, err := openPool()
	if err != nil {
		log.Fatal(err)
	}
	var filling sync.WaitGroup // It leaves the pool full of idle connections.
	for range 10 {
		filling.Go(func() { commit(pool, "SELECT pg_sleep(0.5)") })
	}
	filling.Wait()
	go work(pool, 1)
	work(pool, 2)
}
