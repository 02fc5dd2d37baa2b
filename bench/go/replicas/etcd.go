package main

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
)

// etcdNode is a server with its defaults, and a client that reaches it over gRPC.
type etcdNode struct {
	etcd   *embed.Etcd
	client *clientv3.Client
}

func startEtcd(c config) node {
	urls := func(port int) []url.URL { return []url.URL{{Scheme: "http", Host: address(port)}} }
	var members []string
	for place, port := range c.PeerPorts {
		members = append(members, fmt.Sprintf("%d=http://%s", place, address(port)))
	}
	settings := embed.NewConfig()
	settings.Name, settings.Dir, settings.LogLevel = fmt.Sprint(c.Place), c.Directory, "fatal"
	settings.InitialCluster = strings.Join(members, ",")
	settings.ListenPeerUrls, settings.AdvertisePeerUrls = urls(c.PeerPorts[c.Place]), urls(c.PeerPorts[c.Place])
	settings.ListenClientUrls, settings.AdvertiseClientUrls = urls(c.ClientPort), urls(c.ClientPort)
	etcd := must(embed.StartEtcd(settings))
	<-etcd.Server.ReadyNotify()
	return etcdNode{etcd, must(clientv3.New(clientv3.Config{Endpoints: []string{address(c.ClientPort)}, Logger: zap.NewNop()}))}
}

func (n etcdNode) leads() bool { return n.etcd.Server.Leader() == n.etcd.Server.MemberID() }

func (n etcdNode) commit(key string, payload []byte) error {
	limit, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := n.client.Put(limit, key, string(payload))
	return err
}
