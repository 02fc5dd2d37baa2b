package main

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	proposalTimeout = 2 * time.Second
	probeInterval   = 10 * time.Millisecond
	retryInterval   = 10 * time.Millisecond
)

// propose returns true when a majority has the payload on disk, and it is applied. It uses no client session, which is faster.
func (h *host) propose(group uint64) bool {
	ctx, cancel := context.WithTimeout(context.Background(), proposalTimeout)
	defer cancel()
	_, err := h.SyncPropose(ctx, h.GetNoOPSession(group), h.payload)
	return err == nil
}

// keepBusy calls write from o.Outstanding goroutines for o.Ms.
func keepBusy(o order, write func(writer int)) {
	var writers sync.WaitGroup
	begun := time.Now()
	for writer := range o.Outstanding {
		writers.Go(func() {
			for time.Since(begun).Seconds()*1000 < o.Ms {
				write(writer)
			}
		})
	}
	writers.Wait()
}

func (h *host) load(o order) any {
	var next, commits atomic.Int64
	begun := time.Now()
	keepBusy(o, func(int) {
		if h.propose(o.Groups[int(next.Add(1))%len(o.Groups)]) {
			commits.Add(1)
		}
	})
	return float64(commits.Load()) / max(time.Since(begun).Seconds(), 1e-9)
}

// timed returns the milliseconds until a proposal has succeeded.
func (h *host) timed(group uint64) float64 {
	begun := time.Now()
	for !h.propose(group) {
		time.Sleep(retryInterval)
	}
	return time.Since(begun).Seconds() * 1000
}

func (h *host) latencies(o order) any {
	var probes sync.WaitGroup
	cold := make([]float64, min(len(o.Cold), 1)*int(time.Duration(o.Ms)*time.Millisecond/probeInterval))
	for probe := range cold {
		probes.Go(func() {
			time.Sleep(time.Duration(probe) * probeInterval)
			cold[probe] = h.timed(o.Cold[probe%len(o.Cold)])
		})
	}
	byWriter := make([][]float64, o.Outstanding)
	keepBusy(o, func(writer int) { byWriter[writer] = append(byWriter[writer], h.timed(o.Group)) })
	probes.Wait()
	busy := slices.Concat(byWriter...)
	slices.Sort(busy)
	return map[string]any{"medianMs": busy[len(busy)/2], "coldMs": cold}
}

// commit tries every 10 ms, without waiting for earlier tries: those may have gone to the dead leader.
func (h *host) commit(o order) any {
	times := make([]int64, len(o.Groups))
	var groups sync.WaitGroup
	for index, group := range o.Groups {
		groups.Go(func() {
			done := make(chan struct{})
			end := sync.OnceFunc(func() { close(done) })
			for {
				go func() {
					if h.propose(group) {
						end()
					}
				}()
				select {
				case <-done:
					times[index] = time.Now().UnixMilli()
					return
				case <-time.After(retryInterval):
				}
			}
		})
	}
	groups.Wait()
	return times
}
