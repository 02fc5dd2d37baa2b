// histories tells which histories of a map are linearizable, by Porcupine. It takes a line of JSON each on stdin and
// answers a line each on stdout:
//
//	[{"kind":"write","key":"x","value":"1","calledAt":0,"returnedAt":5}, ...]    true
//
// An operation without `returnedAt` may take effect at any time after its call, or never. A value that is absent means
// that the key is not there.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Kind       string
	Key        string
	Value      *string
	Expected   *string
	Succeeded  bool
	CalledAt   int64
	ReturnedAt *int64
}

// none stands for a key that is not there. No value of a test has this text.
const none = "\x00none"

func text(value *string) string {
	if value == nil {
		return none
	}
	return *value
}

var registers = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, each := range history {
			key := each.Input.(operation).Key
			byKey[key] = append(byKey[key], each)
		}
		parts := make([][]porcupine.Operation, 0, len(byKey))
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() interface{} { return none },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		op := input.(operation)
		isPossible, next := op.apply(state.(string))
		if !isPossible && op.ReturnedAt == nil {
			// It has never taken effect.
			return true, state
		}
		return isPossible, next
	},
}

// apply returns the state after the operation, and whether it can have had its result in the state before.
func (op operation) apply(state string) (bool, string) {
	switch op.Kind {
	case "read":
		return state == text(op.Value), state
	case "write":
		return true, text(op.Value)
	default:
		isExpected := state == text(op.Expected)
		if op.Succeeded && isExpected {
			return true, text(op.Value)
		}
		return op.Succeeded == isExpected, state
	}
}

func isLinearizable(operations []operation) bool {
	history := make([]porcupine.Operation, 0, len(operations))
	for client, op := range operations {
		returned := int64(math.MaxInt64)
		if op.ReturnedAt != nil {
			returned = *op.ReturnedAt
		}
		history = append(history, porcupine.Operation{ClientId: client, Input: op, Call: op.CalledAt, Return: returned})
	}
	return porcupine.CheckOperations(registers, history)
}

func main() {
	lines := bufio.NewReaderSize(os.Stdin, 1<<20)
	decoder := json.NewDecoder(lines)
	for decoder.More() {
		var operations []operation
		if err := decoder.Decode(&operations); err != nil {
			log.Fatal(err)
		}
		fmt.Println(isLinearizable(operations))
	}
}
