// The application of app.ts, written with Go's clientv3.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var name = os.Getenv("APP_NAME")

func main() {
	files := transport.TLSInfo{
		TrustedCAFile: os.Getenv("APP_CA"),
		CertFile:      os.Getenv("APP_CERT"),
		KeyFile:       os.Getenv("APP_KEY"),
	}
	client := must(clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(os.Getenv("APP_URLS"), ","),
		TLS:         must(files.ClientConfig()),
		Username:    os.Getenv("APP_USER"),
		Password:    os.Getenv("APP_PASSWORD"),
		DialTimeout: 30 * time.Second,
	}))

	watch(client, "config")
	watch(client, "jobs")
	must(client.Put(context.Background(), "/leases/"+name, "", clientv3.WithLease(session(client, "lease").Lease())))
	if err := concurrency.NewMutex(session(client, "lock"), "/locks/"+name).Lock(context.Background()); err != nil {
		panic(err)
	}

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_, err := client.Put(ctx, "/data/"+name, lines.Text())
		report("write", lines.Text(), err)
		_, err = client.Get(ctx, "/data/"+name)
		report("read", lines.Text(), err)
		cancel()
	}
}

func watch(client *clientv3.Client, folder string) {
	responses := client.Watch(context.Background(), "/"+folder+"/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	last := <-responses

	go func() {
		for last = range responses {
			for _, event := range last.Events {
				fmt.Println("event", string(event.Kv.Key))
			}
		}
		// A channel that closes without an error tells the usual loop nothing.
		if err := last.Err(); err != nil {
			fmt.Println("lost", folder, "watch:", err)
		}
	}()
}

func session(client *clientv3.Client, ability string) *concurrency.Session {
	ttl := must(strconv.Atoi(os.Getenv("APP_TTL")))
	session := must(concurrency.NewSession(client, concurrency.WithTTL(ttl)))

	go func() {
		<-session.Done()
		fmt.Printf("lost %s: the session ended\n", ability)
	}()
	return session
}

func report(ability, round string, err error) {
	if err != nil {
		fmt.Printf("failed %s: %v\n", ability, err)
	} else {
		fmt.Println("ok", ability, round)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
