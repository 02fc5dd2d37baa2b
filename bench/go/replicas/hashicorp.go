package main

import (
	"fmt"
	"io"
	"math"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
)

type hashicorpNode struct{ raft *raft.Raft }

// startBolt has the library's defaults.
func startBolt(c config) node {
	store := must(boltdb.NewBoltStore(filepath.Join(c.Directory, "raft.db")))
	return startHashicorp(c, raft.DefaultConfig(), store, store)
}

// startWal is tuned: the greatest batches, and the newest entries in memory.
func startWal(c config) node {
	store := must(wal.Open(c.Directory))
	settings := raft.DefaultConfig()
	settings.MaxAppendEntries = 1024
	settings.BatchApplyCh = true
	return startHashicorp(c, settings, must(raft.NewLogCache(8192, store)), store)
}

func startHashicorp(c config, settings *raft.Config, log raft.LogStore, votes raft.StableStore) node {
	settings.LocalID = raft.ServerID(fmt.Sprint(c.Place))
	settings.LogLevel = "off"
	if c.KeepsLog {
		settings.SnapshotThreshold = math.MaxUint64
	}
	snapshots := must(raft.NewFileSnapshotStore(c.Directory, 1, io.Discard))
	transport := must(raft.NewTCPTransport(address(c.PeerPorts[c.Place]), nil, 3, 10*time.Second, io.Discard))
	if !must(raft.HasExistingState(log, votes, snapshots)) {
		var voters raft.Configuration
		for place, port := range c.PeerPorts {
			voter := raft.Server{ID: raft.ServerID(fmt.Sprint(place)), Address: raft.ServerAddress(address(port))}
			voters.Servers = append(voters.Servers, voter)
		}
		check(raft.BootstrapCluster(settings, log, votes, snapshots, transport, voters))
	}
	return hashicorpNode{must(raft.NewRaft(settings, emptyMachine{}, log, votes, snapshots, transport))}
}

func (n hashicorpNode) leads() bool { return n.raft.State() == raft.Leader }

func (n hashicorpNode) commit(_ string, payload []byte) error {
	return n.raft.Apply(payload, 10*time.Second).Error()
}

// emptyMachine keeps nothing, like the one on our side.
type emptyMachine struct{}

func (emptyMachine) Apply(*raft.Log) any                   { return nil }
func (m emptyMachine) Snapshot() (raft.FSMSnapshot, error) { return m, nil }
func (emptyMachine) Restore(io.ReadCloser) error           { return nil }
func (emptyMachine) Persist(sink raft.SnapshotSink) error  { return sink.Close() }
func (emptyMachine) Release()                              {}
