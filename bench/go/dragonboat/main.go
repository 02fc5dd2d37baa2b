// One of three dragonboat NodeHosts, for `npm run bench -- groups`. It takes the orders that ../../groups/cluster.mjs describes.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/raftio"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

type settings struct {
	Place        uint64
	PeerPorts    []int
	Directory    string
	PayloadBytes int
	Quiesce      bool
	Timings      struct{ ElectionTimeoutMinMs, HeartbeatIntervalMs uint64 }
}

type order struct {
	Kind                   string
	First, Last, Group, To uint64
	Groups, Cold           []uint64
	Outstanding            int
	Ms                     float64
}

type host struct {
	settings
	*dragonboat.NodeHost
	members map[uint64]string
	payload []byte
	size    uint64
	// leads is used only by the goroutine that calls LeaderUpdated.
	leads   map[uint64]bool
	deposed atomic.Int64
}

func main() {
	h := &host{members: map[uint64]string{}, leads: map[uint64]bool{}}
	check(json.Unmarshal([]byte(os.Args[1]), &h.settings))
	h.open()
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	answers := map[string]func(order) any{
		"start": h.start, "status": h.status, "transfer": h.transfer, "memory": memory,
		"load": h.load, "latencies": h.latencies, "commit": h.commit,
	}
	for {
		var o order
		if in.Decode(&o) != nil {
			return
		}
		check(out.Encode(answers[o.Kind](o)))
	}
}

func (h *host) open() {
	logger.SetLoggerFactory(func(string) logger.ILogger { return silent{} })
	h.payload = make([]byte, h.PayloadBytes)
	for place, port := range h.PeerPorts {
		h.members[uint64(place)+1] = fmt.Sprint("127.0.0.1:", port)
	}
	expert := config.GetDefaultExpertConfig()
	// Each worker syncs a log of its own. The default of 16 is for large servers, and batches badly on few cores.
	workers := min(uint64(runtime.NumCPU()), expert.Engine.ExecShards)
	expert.Engine.ExecShards, expert.Engine.CommitShards, expert.Engine.ApplyShards = workers, workers, workers
	expert.LogDB.Shards = workers
	h.NodeHost = must(dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: h.Directory,
		RaftAddress: h.members[h.Place+1],
		// One tick for each heartbeat is the least work that these timings allow.
		RTTMillisecond:    h.Timings.HeartbeatIntervalMs,
		RaftEventListener: h,
		Expert:            expert,
	}))
}

// start starts shards that take no snapshots. Their election timeout is drawn between the shortest and twice that, like ours.
func (h *host) start(o order) any {
	var next atomic.Uint64
	var starters sync.WaitGroup
	next.Store(o.First - 1)
	for range 256 {
		starters.Go(func() {
			for group := next.Add(1); group <= o.Last; group = next.Add(1) {
				check(h.StartReplica(h.members, false, newMachine, config.Config{
					ShardID:      group,
					ReplicaID:    h.Place + 1,
					HeartbeatRTT: 1,
					ElectionRTT:  h.Timings.ElectionTimeoutMinMs / h.Timings.HeartbeatIntervalMs,
					CheckQuorum:  true,
					PreVote:      true,
					Quiesce:      h.Quiesce,
				}))
			}
		})
	}
	starters.Wait()
	h.size = max(h.size, o.Last)
	return true
}

func (h *host) status(order) any {
	leading, led := []uint64{}, 0
	for group := uint64(1); group <= h.size; group++ {
		if leader, _, known, _ := h.GetLeaderID(group); known {
			led++
			if leader == h.Place+1 {
				leading = append(leading, group)
			}
		}
	}
	return map[string]any{"leading": leading, "led": led, "deposed": h.deposed.Load()}
}

func (h *host) LeaderUpdated(info raftio.LeaderInfo) {
	leads := info.LeaderID == info.ReplicaID
	if h.leads[info.ShardID] && !leads {
		h.deposed.Add(1)
	}
	h.leads[info.ShardID] = leads
}

func (h *host) transfer(o order) any {
	for _, group := range o.Groups {
		// The parent asks again for those that have not moved.
		_ = h.RequestLeaderTransfer(group, o.To+1)
	}
	return true
}

func memory(order) any {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	answer := map[string]any{"heap": stats.HeapAlloc}
	if statm, err := os.ReadFile("/proc/self/statm"); err == nil {
		var pages int
		must(fmt.Sscan(strings.Fields(string(statm))[1], &pages))
		answer["rss"] = pages * os.Getpagesize()
	}
	return answer
}

// emptyMachine keeps nothing, like the one on our side.
type emptyMachine struct{}

func newMachine(uint64, uint64) sm.IStateMachine { return emptyMachine{} }

func (emptyMachine) Update(sm.Entry) (sm.Result, error) { return sm.Result{}, nil }
func (emptyMachine) Lookup(any) (any, error)            { return nil, nil }
func (emptyMachine) Close() error                       { return nil }
func (emptyMachine) SaveSnapshot(io.Writer, sm.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}
func (emptyMachine) RecoverFromSnapshot(io.Reader, []sm.SnapshotFile, <-chan struct{}) error {
	return nil
}

// silent drops the log, since the parent prints nothing but figures.
type silent struct{}

func (silent) SetLevel(logger.LogLevel)          {}
func (silent) Debugf(string, ...any)             {}
func (silent) Infof(string, ...any)              {}
func (silent) Warningf(string, ...any)           {}
func (silent) Errorf(string, ...any)             {}
func (silent) Panicf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
