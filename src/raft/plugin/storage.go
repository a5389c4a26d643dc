// The library's view of the stored log: entries with their true index, term, kind and size, but without their bytes.

package main

/*
#include "abi.h"

static inline uint64_t call_term_of(TermOf *fn, void *log, uint64_t index) { return fn(log, index); }
static inline uint32_t call_describe(Describe *fn, void *log, uint64_t index, uint32_t count, uint64_t bytes_max,
                                     EntryInfo *out_entries)
{
    return fn(log, index, count, bytes_max, out_entries);
}
*/
import "C"

import (
	"math"
	"unsafe"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

const recentEntries = 4096

// zeros stands in for the bytes of every entry. Nobody touches it, so it takes no memory. It does count as heap, which makes
// the collector wait for as much garbage.
var zeros = make([]byte, 8<<20)

func placeholder(size uint64) []byte {
	if size > uint64(len(zeros)) {
		return zeros
	}
	return zeros[:size]
}

func importEntry(info *C.EntryInfo) pb.Entry {
	entry := pb.Entry{Index: uint64(info.index), Term: uint64(info.term), Data: placeholder(uint64(info.size))}
	if info.is_members != 0 {
		entry.Type = pb.EntryConfChange
	}
	return entry
}

func importEntries(infos []C.EntryInfo) []pb.Entry {
	entries := make([]pb.Entry, len(infos))
	for i := range infos {
		entries[i] = importEntry(&infos[i])
	}
	return entries
}

func exportEntry(entry *pb.Entry) C.EntryInfo {
	return C.EntryInfo{
		index:      C.uint64_t(entry.Index),
		term:       C.uint64_t(entry.Term),
		size:       C.uint32_t(len(entry.Data)),
		is_members: flag(entry.Type == pb.EntryConfChange),
	}
}

// storage implements raft.Storage.
type storage struct {
	setup       C.NodeSetup
	members     pb.ConfState // at the start
	first, last uint64
	// An entry is at its index modulo the length, until a later one replaces it. Every append passes through here, so a slot
	// that has the wanted index, and that index not beyond last, is current.
	recent []C.EntryInfo
	older  []C.EntryInfo // receives what the server describes
}

func copyIds(ids *C.uint64_t, count C.uint32_t) []uint64 {
	return append([]uint64(nil), unsafe.Slice((*uint64)(unsafe.Pointer(ids)), count)...)
}

func newStorage(setup *C.NodeSetup) *storage {
	return &storage{
		setup: *setup,
		members: pb.ConfState{
			Voters:   copyIds(setup.voters, setup.voter_count),
			Learners: copyIds(setup.learners, setup.learner_count),
		},
		first:  uint64(setup.first_index),
		last:   uint64(setup.last_index),
		recent: make([]C.EntryInfo, recentEntries),
		older:  make([]C.EntryInfo, C.APPEND_ENTRIES_MAX),
	}
}

// remember notes the entries of a Ready, which the server stores before the next turn.
func (s *storage) remember(infos []C.EntryInfo) {
	for _, info := range infos {
		s.recent[info.index%recentEntries] = info
		s.last = uint64(info.index)
	}
}

func (s *storage) recall(index uint64) *C.EntryInfo {
	if info := &s.recent[index%recentEntries]; uint64(info.index) == index {
		return info
	}
	return nil
}

func (s *storage) InitialState() (pb.HardState, pb.ConfState, error) {
	state := pb.HardState{Term: uint64(s.setup.term), Vote: uint64(s.setup.vote), Commit: uint64(s.setup.commit)}
	return state, s.members, nil
}

func (s *storage) FirstIndex() (uint64, error) { return s.first, nil }
func (s *storage) LastIndex() (uint64, error)  { return s.last, nil }

func (s *storage) Term(index uint64) (uint64, error) {
	if index > s.last {
		return 0, raft.ErrUnavailable
	}
	if info := s.recall(index); info != nil {
		return uint64(info.term), nil
	}
	term := uint64(C.call_term_of(s.setup.term_of, s.setup.log, C.uint64_t(index)))
	if term == math.MaxUint64 {
		return 0, raft.ErrCompacted
	}
	return term, nil
}

func (s *storage) Entries(lo, hi, maxSize uint64) ([]pb.Entry, error) {
	count := hi - lo
	if count > C.APPEND_ENTRIES_MAX {
		count = C.APPEND_ENTRIES_MAX
	}
	if s.recall(lo) == nil {
		got := C.call_describe(s.setup.describe, s.setup.log, C.uint64_t(lo), C.uint32_t(count), C.uint64_t(maxSize), &s.older[0])
		if got == 0 {
			return nil, raft.ErrCompacted
		}
		return importEntries(s.older[:got]), nil
	}
	entries := make([]pb.Entry, 0, count)
	size := uint64(0)
	for index := lo; index < lo+count; index++ {
		info := s.recall(index)
		if info == nil || (index > lo && size+uint64(info.size) > maxSize) {
			break
		}
		size += uint64(info.size)
		entries = append(entries, importEntry(info))
	}
	return entries, nil
}

// Snapshot only names the entry before the first. A member that lacks it fetches a base copy by other means.
func (s *storage) Snapshot() (pb.Snapshot, error) {
	term, err := s.Term(s.first - 1)
	if err != nil || s.first <= 1 {
		return pb.Snapshot{}, raft.ErrSnapshotTemporarilyUnavailable
	}
	return pb.Snapshot{Metadata: pb.SnapshotMetadata{Index: s.first - 1, Term: term}}, nil
}
