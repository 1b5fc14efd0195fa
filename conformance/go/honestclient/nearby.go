package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// startNearby runs the nearby session in another process, so that the goroutines and the garbage of a case do not
// delay its puts. The returned function stops the process.
func startNearby(t *trial) func() result {
	command := exec.Command(os.Args[0], append([]string{"-nearby"}, os.Args[1:]...)...)
	command.Stderr = os.Stderr
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	t.check("the start of the nearby session", errors.Join(inputErr, outputErr, command.Start()))
	results := json.NewDecoder(output)
	var nearby result
	t.check("the start of the nearby session", results.Decode(&nearby))
	t.require(nearby.Problems == nil, "the nearby session did not start: %v", nearby.Problems)
	return func() result {
		if err := errors.Join(input.Close(), results.Decode(&nearby), command.Wait()); err != nil {
			nearby.Problems = append(nearby.Problems, err.Error())
		}
		return nearby
	}
}

// nearbySession prints an empty result when it has its lease, and then measures small puts until its input ends.
func nearbySession(t *trial) {
	// The client ignores its credentials while authentication is off.
	client := t.connect(asUser("root"))
	session := t.newSession(client)
	printJSON(result{})
	repeatUntil(start(func() { io.Copy(io.Discard, os.Stdin) }), func() {
		began := time.Now()
		_, err := client.Put(t.ctx, "nearby", "value", clientv3.WithLease(session.Lease()))
		t.result.LongestPutMs = max(t.result.LongestPutMs, time.Since(began).Milliseconds())
		t.check("a small put", err)
	})
	t.requireAlive(session)
}
