// One of three processes of a replicated log that is not ours, for `npm run bench -- replicas`. It takes the orders that
// ../../replica/trio.mjs describes.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

type config struct {
	System       string
	Place        int
	PeerPorts    []int
	ClientPort   int
	Directory    string
	PayloadBytes int
	KeepsLog     bool
}

type node interface {
	leads() bool
	// commit returns when a majority has the payload on disk, and it is applied.
	commit(key string, payload []byte) error
}

type order struct {
	Kind        string
	Outstanding int
	Ms          int64
	Most        int64
}

func main() {
	var c config
	check(json.Unmarshal([]byte(os.Args[1]), &c))
	starts := map[string]func(config) node{"etcd": startEtcd, "jetstream": startJetStream, "boltdb": startBolt, "wal": startWal}
	n := starts[c.System](c)
	payload := make([]byte, c.PayloadBytes)
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var o order
		if in.Decode(&o) != nil {
			return
		}
		switch o.Kind {
		case "leads":
			check(out.Encode(n.leads()))
		case "load":
			check(out.Encode(load(n, payload, o)))
		case "commit":
			commitSoon(n, payload)
			check(out.Encode(true))
		}
	}
}

// load returns the commits a second.
func load(n node, payload []byte, o order) float64 {
	var commits atomic.Int64
	var writers sync.WaitGroup
	begun := time.Now()
	for writer := range o.Outstanding {
		key := fmt.Sprint("key", writer)
		writers.Go(func() {
			for time.Since(begun).Milliseconds() < o.Ms && commits.Load() < o.Most {
				if n.commit(key, payload) == nil {
					commits.Add(1)
				}
			}
		})
	}
	writers.Wait()
	return float64(commits.Load()) / time.Since(begun).Seconds()
}

// commitSoon tries every 10 ms, without waiting for earlier tries: those may have gone to the dead leader.
func commitSoon(n node, payload []byte) {
	done := make(chan struct{})
	end := sync.OnceFunc(func() { close(done) })
	for {
		go func() {
			if n.commit("key", payload) == nil {
				end()
			}
		}()
		select {
		case <-done:
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func address(port int) string {
	return fmt.Sprint("127.0.0.1:", port)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
