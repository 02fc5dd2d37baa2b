#!/bin/sh
# Runs in the guest: the program under `graft run`. Its whole process tree holds a lock, so any overlap of two programs
# shows. One child has a session of its own, and ignores SIGTERM.
exec 9<"$0"
flock --nonblock 9 || echo "$GRAFT_NODE_ID overlaps $GRAFT_TERM"
trap 'sleep 1; echo "$GRAFT_NODE_ID finished $GRAFT_TERM"; kill -9 $!; exit 0' TERM
setsid sh -c 'trap "" TERM; exec sleep infinity' &
echo "$GRAFT_NODE_ID works $GRAFT_TERM"
wait
