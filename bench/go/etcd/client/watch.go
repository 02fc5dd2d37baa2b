package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	watchedKey       = "watched"
	connectingAtOnce = 256
)

// watchers follow one key on one node. Each has a connection of its own, as separate programs would.
type watchers struct {
	count    int
	received chan time.Time
	stop     context.CancelFunc
}

// watch returns when o.Outstanding watchers are established on the first port, or have failed.
func watch(o order) (*watchers, result) {
	ctx, stop := context.WithCancel(context.Background())
	w := &watchers{received: make(chan time.Time, o.Outstanding), stop: stop}
	open := w.openHTTP
	if o.Protocol == "etcd" {
		open = w.openEtcd
	}
	begun := time.Now()
	defer time.AfterFunc(6*timeout, stop).Stop()
	outcomes, permits := make(chan error), make(chan struct{}, connectingAtOnce)
	for range o.Outstanding {
		go func() {
			permits <- struct{}{}
			outcomes <- open(ctx, fmt.Sprint("127.0.0.1:", o.Ports[0]))
			<-permits
		}()
	}
	var r result
	for range o.Outstanding {
		if err := <-outcomes; err != nil {
			r.Failed, r.Failure = r.Failed+1, err.Error()
		}
	}
	w.count = o.Outstanding - r.Failed
	r.Count, r.Seconds = w.count, time.Since(begun).Seconds()
	return w, r
}

// deliver writes the key once, and measures from the start of that write until each watcher has the change.
func (w *watchers) deliver(n node, o order) result {
	begun, deadline := time.Now(), time.After(timeout)
	if err := call(n, "writes", watchedKey, strings.Repeat("v", o.ValueBytes)); err != nil {
		return result{Error: err.Error()}
	}
	var latencies []time.Duration
	for isLate := false; !isLate && len(latencies) < w.count; {
		select {
		case at := <-w.received:
			latencies = append(latencies, at.Sub(begun))
		case <-deadline:
			isLate = true
		}
	}
	r := summarize(latencies, begun)
	r.Failed = w.count - r.Count
	return r
}

func (w *watchers) openHTTP(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/changes?prefix="+watchedKey, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(response.Body)
	skipTo := func(kind string) bool {
		for lines.Scan() {
			if bytes.HasPrefix(lines.Bytes(), []byte(`{"kind":"`+kind)) {
				return true
			}
		}
		response.Body.Close()
		return false
	}
	if !skipTo("current") {
		return fmt.Errorf("/changes has ended, with status %d", response.StatusCode)
	}
	go func() {
		for skipTo("set") {
			w.received <- time.Now()
		}
	}()
	return nil
}

func (w *watchers) openEtcd(ctx context.Context, address string) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { client.Close() })
	responses := client.Watch(ctx, watchedKey, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	if first := <-responses; !first.Created {
		return fmt.Errorf("the watch was not created: %v", first.Err())
	}
	go func() {
		for response := range responses {
			for range response.Events {
				w.received <- time.Now()
			}
		}
	}()
	return nil
}
