package main

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// jetStreamNode is a server that syncs each write, and a client of a bucket with three replicas.
type jetStreamNode struct {
	server *server.Server
	bucket jetstream.KeyValue
}

func startJetStream(c config) node {
	var routes []*url.URL
	for _, port := range c.PeerPorts {
		routes = append(routes, &url.URL{Scheme: "nats", Host: address(port)})
	}
	s := must(server.NewServer(&server.Options{
		ServerName: fmt.Sprint("n", c.Place), Host: "127.0.0.1", Port: c.ClientPort, Routes: routes,
		Cluster:   server.ClusterOpts{Name: "bench", Host: "127.0.0.1", Port: c.PeerPorts[c.Place]},
		JetStream: true, StoreDir: c.Directory, SyncAlways: true,
	}))
	s.Start()
	s.ReadyForConnections(time.Minute)
	client := must(jetstream.New(must(nats.Connect(s.ClientURL())), jetstream.WithDefaultTimeout(2*time.Second)))
	for {
		// This fails until the three servers have met.
		bucket, err := client.CreateKeyValue(context.Background(), jetstream.KeyValueConfig{Bucket: "bench", Replicas: 3})
		if err == nil {
			return jetStreamNode{s, bucket}
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (n jetStreamNode) leads() bool {
	return n.server.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, "KV_bench")
}

func (n jetStreamNode) commit(key string, payload []byte) error {
	limit, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := n.bucket.Put(limit, key, payload)
	return err
}
