// Command rustdb-raft is built as a shared library. It lets the server drive the RawNode of etcd's Raft library, and has no
// disk, network, clock or goroutine of its own. abi.h is its contract.
package main

/*
#include "abi.h"

static inline void call_hosted(HostedFunction *fn, void *arg) { fn(arg); }
*/
import "C"

import (
	"fmt"
	"io"
	"log"
	"math"
	"runtime"
	"runtime/cgo"
	"sync"
	"unsafe"

	"go.etcd.io/etcd/raft"
)

type node struct {
	id  uint64
	raw *raft.RawNode
	log *storage
}

// silent drops the library's lines, since the server logs what matters to its users. Panicf still panics.
type silent struct{ raft.DefaultLogger }

func (*silent) Infof(string, ...interface{})    {}
func (*silent) Warningf(string, ...interface{}) {}

var hosts struct {
	sync.Mutex
	now, most int
}

// countHost keeps one of the runtime's processors idle. A hosted thread holds one while it waits in C, and when none is
// idle, the runtime's monitor wakes every 20 microseconds to take them back.
func countHost(change int) {
	hosts.Lock()
	defer hosts.Unlock()
	hosts.now += change
	if hosts.now > hosts.most {
		hosts.most = hosts.now
		runtime.GOMAXPROCS(hosts.most + 1)
	}
}

// catch turns a panic into a text for the caller, whose result then stays zero.
func catch(failure *[C.TURN_FAILURE_BYTES]C.char) {
	if cause := recover(); cause != nil {
		text := (*[C.TURN_FAILURE_BYTES]byte)(unsafe.Pointer(failure))
		text[copy(text[:len(text)-1], fmt.Sprint(cause))] = 0
	}
}

//export rdb_raft_version
func rdb_raft_version() C.uint32_t {
	return C.RAFT_ABI_VERSION
}

//export rdb_raft_host
func rdb_raft_host(fn *C.HostedFunction, arg unsafe.Pointer) {
	countHost(1)
	defer countHost(-1)
	C.call_hosted(fn, arg)
}

//export rdb_raft_open
func rdb_raft_open(setup *C.NodeSetup) C.uintptr_t {
	defer catch(&setup.failure)
	raft.SeedElectionTimeouts(int64(setup.seed))
	n := &node{id: uint64(setup.id), log: newStorage(setup)}
	raw, err := raft.NewRawNode(&raft.Config{
		ID:                       n.id,
		ElectionTick:             int(setup.election_ticks),
		HeartbeatTick:            int(setup.heartbeat_ticks),
		Storage:                  n.log,
		Applied:                  uint64(setup.applied),
		MaxSizePerMsg:            uint64(setup.message_bytes_max),
		MaxCommittedSizePerReady: math.MaxUint32,
		MaxInflightMsgs:          int(setup.messages_in_flight),
		CheckQuorum:              true,
		PreVote:                  true,
		Logger:                   &silent{raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}},
		// A deposed leader's records must not enter the next leader's log.
		DisableProposalForwarding: true,
	})
	if err != nil {
		panic(err)
	}
	n.raw = raw
	return C.uintptr_t(cgo.NewHandle(n))
}

//export rdb_raft_turn
func rdb_raft_turn(handle C.uintptr_t, turn *C.Turn) C.uint32_t {
	defer catch(&turn.failure)
	n := cgo.Handle(handle).Value().(*node)
	n.log.first, n.log.last = uint64(turn.first_index), uint64(turn.last_index)
	for i := range turn.commands[:turn.command_count] {
		n.obey(&turn.commands[i], turn)
	}
	n.takeReady(&turn.ready)
	return 1
}

//export rdb_raft_close
func rdb_raft_close(handle C.uintptr_t) {
	cgo.Handle(handle).Delete()
}

func main() {}
