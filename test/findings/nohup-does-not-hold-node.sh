#!/usr/bin/env bash
# One would guess: `nohup node service.js &` goes on when its terminal is closed, as every program does under nohup.
#
# What happens: nohup has its program start with SIGHUP ignored, and node sets all signals back to their defaults when it
# starts. So the SIGHUP that comes with the end of the terminal session ends the service. `setsid`, or systemd, keeps it out
# of the session's reach.
#
# Seen with node 20.19.5 and 24.11.1 on Linux, with nohup of GNU coreutils 9.1.
set -u
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund node20@npm:node@20.19.5 node24@npm:node@24.11.1 >/dev/null 2>&1

# after_hangup COMMAND...: what becomes of it when SIGHUP comes.
after_hangup() {
  nohup "$@" >output 2>&1 &
  until grep -qs started output; do sleep 0.1; done
  kill -HUP $!
  sleep 0.5
  if kill -0 $! 2>/dev/null; then
    echo "goes on"
    kill $!
  else
    echo "has ended"
  fi
  wait $! 2>/dev/null
}

service='console.log("started"); setInterval(() => {}, 1_000)'
seen="sh: $(after_hangup sh -c 'echo started; exec sleep 60')
$(node_modules/node20/bin/node --version): $(after_hangup node_modules/node20/bin/node -e "$service")
$(node_modules/node24/bin/node --version): $(after_hangup node_modules/node24/bin/node -e "$service")"
echo "$seen"
[ "$seen" = 'sh: goes on
v20.19.5: has ended
v24.11.1: has ended' ]
