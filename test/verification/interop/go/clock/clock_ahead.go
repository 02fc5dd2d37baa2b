// Package time gets this file when scripts/build/build-interop.mjs builds a nats-server whose clock can be set.
package time

import "syscall"

// clockAhead is the number of seconds by which Now is ahead of the machine's clock: CLOCK_AHEAD_S, or 0.
var clockAhead = func() (seconds int64) {
	text, _ := syscall.Getenv("CLOCK_AHEAD_S")
	sign := int64(1)
	for _, character := range text {
		if character == '-' {
			sign = -1
		} else {
			seconds = seconds*10 + int64(character-'0')
		}
	}
	return sign * seconds
}()
