// The client of `npm run bench -- kv`. It reads orders as lines of JSON, and answers each with a line.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const timeout = 10 * time.Second

type order struct {
	// Protocol is "http" or "etcd".
	Protocol string
	Ports    []int
	// Operation is "writes" or "reads". The keys must have been written before they are read.
	// "watch" opens watchers, "deliver" sends them one change, and "disconnect" closes them and all HTTP connections.
	Operation   string
	Outstanding int
	Ms          int64
	Keys        int64
	ValueBytes  int
	// CountsFailures makes the load continue after a failed request.
	CountsFailures bool
}

type result struct {
	Count   int     `json:"count"`
	Seconds float64 `json:"seconds"`
	P50Ms   float64 `json:"p50Ms"`
	P99Ms   float64 `json:"p99Ms"`
	Failed  int     `json:"failed"`
	Failure string  `json:"failure,omitempty"`
	Error   string  `json:"error,omitempty"`
}

// A node is one server. Reads are linearizable.
type node interface {
	put(ctx context.Context, key, value string) error
	get(ctx context.Context, key string) ([]byte, error)
}

func main() {
	connected := map[int]node{}
	var watching *watchers
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var o order
		if in.Decode(&o) != nil {
			return
		}
		var nodes []node
		for _, port := range o.Ports {
			if connected[port] == nil {
				connected[port] = connect(o.Protocol, fmt.Sprint("127.0.0.1:", port))
			}
			nodes = append(nodes, connected[port])
		}
		var r result
		switch o.Operation {
		case "watch":
			watching, r = watch(o)
		case "deliver":
			r = watching.deliver(nodes[0], o)
		case "disconnect":
			if watching != nil {
				watching.stop()
			}
			for _, n := range nodes {
				if overHTTP, ok := n.(httpNode); ok {
					overHTTP.client.CloseIdleConnections()
				}
			}
		default:
			r = load(nodes, o)
		}
		if err := out.Encode(r); err != nil {
			log.Fatal(err)
		}
	}
}

// load sends each request to the next node, for o.Ms. Without a time, it uses each key once.
func load(nodes []node, o order) result {
	var (
		next      atomic.Int64
		failed    atomic.Int64
		workers   sync.WaitGroup
		failure   atomic.Value
		latencies = make([][]time.Duration, o.Outstanding)
	)
	value := strings.Repeat("v", o.ValueBytes)
	begun := time.Now()
	for worker := range o.Outstanding {
		workers.Go(func() {
			for {
				serial, sent := next.Add(1), time.Now()
				if (o.Ms == 0 && serial > o.Keys) || (o.Ms > 0 && sent.Sub(begun).Milliseconds() >= o.Ms) {
					return
				}
				if err := call(nodes[int(serial)%len(nodes)], o.Operation, fmt.Sprint("key", serial%o.Keys), value); err != nil {
					failure.Store(err.Error())
					failed.Add(1)
					if o.CountsFailures {
						continue
					}
					return
				}
				latencies[worker] = append(latencies[worker], time.Since(sent))
			}
		})
	}
	workers.Wait()
	text, _ := failure.Load().(string)
	r := summarize(slices.Concat(latencies...), begun)
	r.Failed, r.Failure = int(failed.Load()), text
	if r.Count+r.Failed == 0 {
		r.Error = "no request was sent"
	} else if !o.CountsFailures {
		r.Error = text
	}
	return r
}

func summarize(all []time.Duration, begun time.Time) result {
	seconds := time.Since(begun).Seconds()
	if len(all) == 0 {
		return result{Seconds: seconds}
	}
	slices.Sort(all)
	percentileMs := func(percent int) float64 { return all[(len(all)*percent+99)/100-1].Seconds() * 1000 }
	return result{Count: len(all), Seconds: seconds, P50Ms: percentileMs(50), P99Ms: percentileMs(99)}
}

func call(n node, operation, key, value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if operation == "writes" {
		return n.put(ctx, key, value)
	}
	found, err := n.get(ctx, key)
	if err == nil && string(found) != value {
		return fmt.Errorf("%s has the value %q", key, found)
	}
	return err
}

func connect(protocol, address string) node {
	if protocol == "http" {
		// The servers close a connection after 30 s of rest, which would race with the first request of a turn.
		transport := &http.Transport{MaxIdleConnsPerHost: 8192, IdleConnTimeout: 25 * time.Second}
		return httpNode{"http://" + address + "/kv/", &http.Client{Transport: transport}}
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	if err != nil {
		log.Fatal(err)
	}
	return etcdNode{client}
}

type httpNode struct {
	base   string
	client *http.Client
}

func (n httpNode) put(ctx context.Context, key, value string) error {
	_, err := n.send(ctx, http.MethodPut, key, strings.NewReader(value))
	return err
}

func (n httpNode) get(ctx context.Context, key string) ([]byte, error) {
	return n.send(ctx, http.MethodGet, key, nil)
}

func (n httpNode) send(ctx context.Context, method, key string, body io.Reader) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, n.base+key, body)
	if err != nil {
		return nil, err
	}
	response, err := n.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: status %d, %s", method, key, response.StatusCode, content)
	}
	return content, err
}

type etcdNode struct{ client *clientv3.Client }

func (n etcdNode) put(ctx context.Context, key, value string) error {
	_, err := n.client.Put(ctx, key, value)
	return err
}

func (n etcdNode) get(ctx context.Context, key string) ([]byte, error) {
	response, err := n.client.Get(ctx, key)
	if err != nil || len(response.Kvs) == 0 {
		return nil, err
	}
	return response.Kvs[0].Value, nil
}
