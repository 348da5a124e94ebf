#!/bin/bash
# Entry point of a node in docker-compose.cluster.yml. Compose cannot give each replica a named volume, so all nodes share
# one, and container number N uses the slot /cluster/node-N. drainer/slot.ts describes the files in a slot.
set -euo pipefail
[ "${1-}" = node ] || exec torchring "$@"

fail() {
  echo "torchring: $*" >&2
  exit 2
}

# Docker's DNS returns the container's name, PROJECT-SERVICE-NUMBER. /etc/hosts has only its ID.
container_number() {
  local address
  for address in $(hostname -I); do
    if [[ $(getent -s dns hosts "$address") =~ ^[^\ ]+\ +[^.\ ]+[-_]([0-9]+)(\.|\ |$) ]]; then
      echo "${BASH_REMATCH[1]}"
      return
    fi
  done
  fail 'cannot find the number of this container in DNS; start nodes with "docker compose up"'
}

# Writes standard input to a file that no reader sees half written.
write_file() {
  (umask 077 && cat >"$1.$HOSTNAME")
  sync "$1.$HOSTNAME"
  mv "$1.$HOSTNAME" "$1"
}

# The data may be in an anonymous volume, which Compose passes on to the container that replaces it.
move_anonymous_volume() {
  if [ ! -e "$slot/data" ]; then
    echo "Moving the data of the anonymous volume to $slot/data" >&2
    rm -rf "$slot/incoming"
    cp -a /data "$slot/incoming"
    sync -f "$slot/incoming"
    mv "$slot/incoming" "$slot/data"
    sync "$slot"
  elif ! cmp -s /data/node.json "$slot/data/node.json"; then
    echo "The anonymous volume at /data has the data of another node; import it with docker/import-volumes.sh" >&2
    return
  fi
  rm /data/node.json
  find /data -mindepth 1 -delete
}

# prometheus.yml and alertmanager.yml cannot read variables, so they name these two files.
set_up_heartbeat() {
  local file
  if [ -z "${HEARTBEAT_URL-}" ]; then
    rm -rf /cluster/heartbeat
    return
  fi
  [[ $HEARTBEAT_URL =~ ^https?://[^[:space:]]+$ ]] || fail 'TORCHRING_HEARTBEAT_URL must be an http:// or https:// URL'
  for file in prometheus.yml alertmanager.yml; do
    grep -qs /cluster/heartbeat/ "/etc/torchring/compose/$file" ||
      echo "TORCHRING_HEARTBEAT_URL has no effect: $file lacks the shipped lines with /cluster/heartbeat/" >&2
  done
  mkdir -p /cluster/heartbeat
  printf %s "$HEARTBEAT_URL" | write_file /cluster/heartbeat/url
  ln -sf /etc/torchring/rules/watchdog.yml /cluster/heartbeat/
}

trap 'exit 0' TERM INT
trap : HUP
name=node-$(container_number)
slot=/cluster/$name
mkdir -p "$slot"

exec 7>/cluster/secret.lock
flock 7
[ -s /cluster/secret ] || od -An -N32 -tx1 /dev/urandom | tr -d ' \n' | write_file /cluster/secret
set_up_heartbeat
exec 7>&-

exec 8>"$slot/claim.lock" 9>"$slot/data.lock"
flock -w 30 8 || fail "another container uses $slot"
flock -n 9 || echo "Waiting for the drainer to release $slot" >&2
flock -w 120 9 || fail "the drainer did not release $slot within 2 minutes"
rm -f "$slot/stopped"
[ ! -e /data/node.json ] || move_anonymous_volume

export TORCHRING_MEMORY_SHARED=${TORCHRING_MEMORY_SHARED:-true}
# The three nodes of a new cluster share the machine's cores. A range of worker ports limits the number by itself.
if [[ -z ${TORCHRING_WORKERS-}${TORCHRING_CLUSTER_WORKER_PORTS-} && $* != *--cluster.worker-ports* ]]; then
  TORCHRING_WORKERS=$(node -e "import('/app/bin/launcher.mjs').then((it) => console.log('%s', it.defaultWorkers(3)))")
  export TORCHRING_WORKERS
fi

# The drainer starts removed nodes with the same settings, so that retention and replication stay as they are.
printf '%s\0' "$@" | write_file /cluster/arguments
{ env -0 | grep -z '^TORCHRING_' || true; } | write_file /cluster/environment

# A directory that was moved here keeps its node ID.
[ -e "$slot/data/node.json" ] || set -- "$@" "--node.id=$name"
torchring "$@" "--storage.tsdb.path=$slot/data" &
node=$!
trap 'touch "$slot/stopped"; kill -TERM $node' TERM INT
trap 'kill -HUP $node' HUP
# A signal interrupts the wait.
while kill -0 $node 2>/dev/null; do wait $node || true; done
wait $node
