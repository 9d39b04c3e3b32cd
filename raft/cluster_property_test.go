package raft

import (
	"testing"

	"pgregory.net/rapid"
)

// These tests cover the properties in Raft figure 3, reads and membership changes. Every run checks
// all of them (see cluster_check_test.go); each test favors the events most likely to violate its
// own property.

func TestPropertyElectionSafety(t *testing.T) {
	checkProperties(t, actionWeights{"timeout": 5, "campaign": 3, "crash": 4, "wipe": 1, "propose": 2})
}

func TestPropertyLogMatching(t *testing.T) {
	checkProperties(t, actionWeights{"propose": 10, "deliver": 12, "lose": 4, "timeout": 2, "crash": 2})
}

func TestPropertyLeaderCompleteness(t *testing.T) {
	checkProperties(t, actionWeights{"propose": 6, "timeout": 5, "cut": 3, "crash": 2, "sync": 8})
}

func TestPropertyStateMachineSafety(t *testing.T) {
	checkProperties(t, actionWeights{"propose": 6, "compact": 6, "restore": 4, "timeout": 2, "cut": 2, "crash": 2})
}

func TestPropertyLeaderAppendOnly(t *testing.T) {
	checkProperties(t, actionWeights{"propose": 8, "campaign": 3, "deliver": 15, "run": 6, "transfer": 1})
}

func TestPropertyReadIndex(t *testing.T) {
	checkProperties(t, actionWeights{"read": 10, "propose": 6, "timeout": 4, "cut": 3, "transfer": 2, "crash": 2})
}

// Each side of a partition reads after the other side has had time to elect a leader and to commit.
func TestPropertyReadsOnBothSidesOfAPartition(t *testing.T) {
	const all = 1<<clusterSize - 1
	rapid.Check(t, func(t *rapid.T) {
		m := newClusterModel(t, rapid.SampledFrom([]int{3, 5}).Draw(t, "initial members"), false)
		for range rapid.IntRange(1, 4).Draw(t, "partitions") {
			m.electAmong(t, all, 8)
			if rapid.Bool().Draw(t, "changes members") {
				m.change(t)
			}

			side := rapid.UintRange(1, all-1).Draw(t, "side")
			m.electAmong(t, side, rapid.IntRange(4, 10).Draw(t, "rounds"))
			m.readAmong(t, all&^side)
			m.readAmong(t, side)
		}
		m.heal(t)
	})
}

func TestPropertyMembership(t *testing.T) {
	checkProperties(t, actionWeights{"change": 6, "propose": 3, "timeout": 4, "cut": 2, "crash": 2, "compact": 1, "restore": 1, "wipe": 1})
}

func TestPropertyRelays(t *testing.T) {
	checkProperties(t, actionWeights{"beat": 6, "propose": 10, "compact": 3, "cut": 2, "crash": 2, "partition": 2})
}

// actionWeights overrides the default weights of actions.
type actionWeights map[string]int

func checkProperties(t *testing.T, weights actionWeights) {
	rapid.Check(t, func(t *rapid.T) {
		regions := weights["beat"] > 0 || rapid.IntRange(0, 3).Draw(t, "regions") == 3
		m := newClusterModel(t, rapid.SampledFrom([]int{3, 5}).Draw(t, "initial members"), regions)
		actions := []action{
			{"tick", 5, m.tick},
			{"timeout", 1, m.timeout},
			{"campaign", 1, m.campaign},
			{"propose", 4, m.propose},
			{"run", 10, func(t *rapid.T) { m.run(t, m.pick(t)) }},
			{"round", 4, m.round},
			{"partition", 3, m.partitionAndElect},
			{"ready", 4, func(t *rapid.T) { m.ready(t, m.pick(t)) }},
			{"sync", 4, m.sync},
			{"apply", 2, m.apply},
			{"deliver", 8, m.deliver},
			{"lose", 2, m.lose},
			{"cut", 1, m.cut},
			{"crash", 1, m.crash},
			{"read", 2, m.read},
			{"compact", 1, m.compact},
			{"restore", 1, m.restore},
			{"change", 1, m.change},
			{"transfer", 1, m.transfer},
			{"wipe", 0, m.wipe},
			{"beat", 0, m.tickAll},
		}
		for i := range actions {
			if w, ok := weights[actions[i].name]; ok {
				actions[i].weight = w
			}
		}
		schedule(t, func(*rapid.T) {}, actions)
		m.heal(t)
	})
}
