// Translates commands for the library, and its Ready for the server.

package main

// #include "abi.h"
import "C"

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

var libraryTypes = [C.MESSAGE_TYPE_END]pb.MessageType{
	C.MESSAGE_APPEND:           pb.MsgApp,
	C.MESSAGE_APPEND_ANSWER:    pb.MsgAppResp,
	C.MESSAGE_HEARTBEAT:        pb.MsgHeartbeat,
	C.MESSAGE_HEARTBEAT_ANSWER: pb.MsgHeartbeatResp,
	C.MESSAGE_PRE_VOTE:         pb.MsgPreVote,
	C.MESSAGE_PRE_VOTE_ANSWER:  pb.MsgPreVoteResp,
	C.MESSAGE_VOTE:             pb.MsgVote,
	C.MESSAGE_VOTE_ANSWER:      pb.MsgVoteResp,
	C.MESSAGE_TIMEOUT_NOW:      pb.MsgTimeoutNow,
	C.MESSAGE_SNAPSHOT:         pb.MsgSnap,
}

// transferContext is the library's mark on a vote that the leader has asked for.
var transferContext = []byte("CampaignTransfer")

func flag(value bool) C.uint32_t {
	if value {
		return 1
	}
	return 0
}

func encodeContext(context C.uint64_t) []byte {
	return binary.LittleEndian.AppendUint64(nil, uint64(context))
}

func decodeContext(bytes []byte) C.uint64_t {
	return C.uint64_t(binary.LittleEndian.Uint64(bytes))
}

// must is for proposals. The server proposes only where the library accepts, because it cannot put records back.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (n *node) obey(command *C.RaftCommand, turn *C.Turn) {
	argument := uint64(command.argument)
	switch command.kind {
	case C.COMMAND_STEP:
		// The only error is an answer from a node that is no member, which Raft ignores.
		_ = n.raw.Step(n.importMessage(&command.message, turn))
	case C.COMMAND_TICK:
		n.raw.Tick()
	case C.COMMAND_CAMPAIGN:
		must(n.raw.Campaign())
	case C.COMMAND_PROPOSE:
		must(n.raw.Propose(placeholder(argument)))
	case C.COMMAND_PROPOSE_MEMBERS:
		// Not ConfChangeV2: this version overlooks a pending one when it campaigns.
		must(n.raw.ProposeConfChange(pb.ConfChange{Context: placeholder(argument)}))
	case C.COMMAND_READ_INDEX:
		n.raw.ReadIndex(encodeContext(command.argument))
	case C.COMMAND_TRANSFER:
		n.raw.TransferLeader(argument)
	case C.COMMAND_UNREACHABLE:
		n.raw.ReportUnreachable(argument)
	case C.COMMAND_SNAPSHOT_FAILED:
		n.raw.ReportSnapshot(argument, raft.SnapshotFailure)
	case C.COMMAND_MAKE_VOTER:
		n.raw.ApplyConfChange(pb.ConfChange{Type: pb.ConfChangeAddNode, NodeID: argument})
	case C.COMMAND_MAKE_LEARNER:
		n.raw.ApplyConfChange(pb.ConfChange{Type: pb.ConfChangeAddLearnerNode, NodeID: argument})
	case C.COMMAND_REMOVE:
		n.raw.ApplyConfChange(pb.ConfChange{Type: pb.ConfChangeRemoveNode, NodeID: argument})
	default:
		panic(fmt.Sprintf("unknown command %d", command.kind))
	}
}

func (n *node) importMessage(in *C.RaftMessage, turn *C.Turn) pb.Message {
	m := pb.Message{
		Type:       libraryTypes[in._type],
		From:       uint64(in.peer),
		To:         n.id,
		Term:       uint64(in.term),
		LogTerm:    uint64(in.log_term),
		Index:      uint64(in.index),
		Commit:     uint64(in.commit),
		Reject:     in.reject != 0,
		RejectHint: uint64(in.reject_hint),
		Entries:    importEntries(turn.received[in.first_entry : in.first_entry+in.entry_count]),
	}
	if in.context != 0 && m.Type == pb.MsgVote {
		m.Context = transferContext
	} else if in.context != 0 {
		m.Context = encodeContext(in.context)
	}
	return m
}

func exportType(kind pb.MessageType) C.uint32_t {
	for own := C.MESSAGE_APPEND; own < len(libraryTypes); own++ {
		if libraryTypes[own] == kind {
			return C.uint32_t(own)
		}
	}
	panic(fmt.Sprintf("unexpected message %v", kind))
}

func exportMessage(m *pb.Message, out *C.RaftMessage) {
	*out = C.RaftMessage{
		_type:       exportType(m.Type),
		peer:        C.uint64_t(m.To),
		term:        C.uint64_t(m.Term),
		log_term:    C.uint64_t(m.LogTerm),
		index:       C.uint64_t(m.Index),
		commit:      C.uint64_t(m.Commit),
		reject:      flag(m.Reject),
		reject_hint: C.uint64_t(m.RejectHint),
		entry_count: C.uint32_t(len(m.Entries)),
	}
	switch {
	case m.Type == pb.MsgSnap:
		out.index, out.log_term = C.uint64_t(m.Snapshot.Metadata.Index), C.uint64_t(m.Snapshot.Metadata.Term)
	case m.Type == pb.MsgVote:
		out.context = C.uint64_t(flag(len(m.Context) != 0))
	case len(m.Context) != 0:
		out.context = decodeContext(m.Context)
	}
}

func (n *node) takeReady(out *C.RaftReady) {
	out.entry_count, out.message_count, out.members_index, out.read_context, out.more = 0, 0, 0, 0, 0
	if n.raw.HasReady() {
		ready := n.raw.Ready()
		n.exportReady(&ready, out)
		n.log.remember(out.entries[:out.entry_count])
		n.raw.Advance(ready)
		out.more = flag(n.raw.HasReady())
	}
	status := n.raw.BasicStatus()
	out.term, out.vote, out.commit = C.uint64_t(status.Term), C.uint64_t(status.Vote), C.uint64_t(status.Commit)
	out.leader, out.transferee = C.uint64_t(status.Lead), C.uint64_t(status.LeadTransferee)
	out.applied = C.uint64_t(status.Applied)
	switch status.RaftState {
	case raft.StateFollower:
		out.role = C.LIBRARY_FOLLOWER
	case raft.StateLeader:
		out.role = C.LIBRARY_LEADER
	default:
		out.role = C.LIBRARY_CANDIDATE
	}
}

func (n *node) exportReady(ready *raft.Ready, out *C.RaftReady) {
	for i := range ready.Entries {
		out.entries[i] = exportEntry(&ready.Entries[i])
	}
	out.entry_count = C.uint32_t(len(ready.Entries))
	for i := 0; i < len(ready.Messages) && i < len(out.messages); i++ {
		exportMessage(&ready.Messages[i], &out.messages[i])
		out.message_count++
	}
	for i := range ready.CommittedEntries {
		if entry := &ready.CommittedEntries[i]; entry.Type == pb.EntryConfChange {
			out.members_index = C.uint64_t(entry.Index)
		}
	}
	for _, read := range ready.ReadStates {
		out.read_context, out.read_index = decodeContext(read.RequestCtx), C.uint64_t(read.Index)
	}
}
