// A long-lived client of etcd's Go library. It prints a line for each outcome: "ok", or the error.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/logutil"
)

var (
	action           = flag.String("action", "", "get, put, watch or lease")
	endpoints        = flag.String("endpoints", "", "addresses, separated by commas")
	key              = flag.String("key", "/go", "the key to get, put or watch")
	deadline         = flag.Duration("deadline", 0, "for each call")
	pause            = flag.Duration("pause", 0, "between two calls")
	ttl              = flag.Int64("ttl", 0, "of the lease, in seconds")
	requireLeader    = flag.Bool("require-leader", false, "use WithRequireLeader")
	keepaliveTime    = flag.Duration("keepalive-time", 0, "DialKeepAliveTime")
	keepaliveTimeout = flag.Duration("keepalive-timeout", 0, "DialKeepAliveTimeout")
)

// Each returns when its call, watch or lease has ended.
var actions = map[string]func(context.Context, *clientv3.Client) error{
	"get": get, "put": put, "watch": watch, "lease": lease,
}

func get(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, *deadline)
	defer cancel()
	_, err := client.Get(ctx, *key)
	return err
}

func put(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, *deadline)
	defer cancel()
	_, err := client.Put(ctx, *key, "value")
	return err
}

func watch(ctx context.Context, client *clientv3.Client) error {
	for response := range client.Watch(ctx, *key) {
		if err := response.Err(); err != nil {
			return err
		}
		if len(response.Events) > 0 {
			fmt.Println("ok")
		}
	}
	return errors.New("the watch ended without an error")
}

func lease(ctx context.Context, client *clientv3.Client) error {
	limited, cancel := context.WithTimeout(ctx, *deadline)
	defer cancel()
	grant, err := client.Grant(limited, *ttl)
	if err != nil {
		return err
	}
	renewals, err := client.KeepAlive(ctx, grant.ID)
	if err != nil {
		return err
	}
	for range renewals {
		fmt.Println("ok")
	}
	return errors.New("the keep-alive channel closed")
}

func main() {
	flag.Parse()
	act, isKnown := actions[*action]
	if !isKnown {
		log.Fatalf("no action %q; see --help", *action)
	}
	logging := logutil.DefaultZapLoggerConfig
	logging.OutputPaths = nil
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            strings.Split(*endpoints, ","),
		DialKeepAliveTime:    *keepaliveTime,
		DialKeepAliveTimeout: *keepaliveTimeout,
		LogConfig:            &logging,
	})
	if err != nil {
		log.Fatal(err)
	}
	for {
		ctx, cancel := context.WithCancel(context.Background())
		if *requireLeader {
			ctx = clientv3.WithRequireLeader(ctx)
		}
		if err := act(ctx, client); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("ok")
		}
		cancel()
		time.Sleep(*pause)
	}
}
