// Command go-writers sends transactions with etcd's Go client, for `npm run bench -- failover`. It never retries.
//
// Each line of standard input is a key. The program writes that key in a transaction, concurrently with the others,
// and prints the key, a tab, and the error if there was one. It exits at the end of its input.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func main() {
	endpoints := flag.String("endpoints", "127.0.0.1:2379", "comma-separated endpoints")
	deadline := flag.Duration("deadline", 5*time.Second, "deadline of each transaction")
	keepaliveTime := flag.Duration("keepalive-time", 0, "idle time before a keepalive ping (0: disabled)")
	keepaliveTimeout := flag.Duration("keepalive-timeout", 0, "timeout of a keepalive ping")
	flag.Parse()

	client, err := clientv3.New(clientv3.Config{
		Endpoints:            strings.Split(*endpoints, ","),
		DialKeepAliveTime:    *keepaliveTime,
		DialKeepAliveTimeout: *keepaliveTimeout,
		Logger:               zap.NewNop(),
	})
	if err != nil {
		log.Fatal(err)
	}

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go func(key string) {
			failure := ""
			if err := create(client, key, *deadline); err != nil {
				failure = strings.ReplaceAll(err.Error(), "\n", " ")
			}
			fmt.Printf("%s\t%s\n", key, failure)
		}(lines.Text())
	}
}

// create writes a new key. Both branches write, so a second application would raise the key's version to 2.
func create(client *clientv3.Client, key string, deadline time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()

	isNew := clientv3.Compare(clientv3.Version(key), "=", 0)
	response, err := client.Txn(ctx).If(isNew).Then(clientv3.OpPut(key, "")).Else(clientv3.OpPut(key, "again")).Commit()
	if err == nil && !response.Succeeded {
		return errors.New("the transaction found its own key")
	}
	return err
}
