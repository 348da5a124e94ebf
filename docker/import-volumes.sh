#!/bin/sh
# Copies the data of orphaned anonymous volumes, which the compose file of release 0.1.0 left behind, into the running
# compose cluster. The drainer then hands the samples to the nodes. The old volumes are not changed.
# Usage: docker/import-volumes.sh [VOLUME...]     (default: every unused anonymous volume of a compose node)
set -eu
project=${COMPOSE_PROJECT_NAME:-torchring}
drainer=$(docker ps -q --filter "label=com.docker.compose.project=$project" --filter label=com.docker.compose.service=drainer)
if [ -z "$drainer" ]; then
  echo "The compose project $project has no running drainer; start the cluster first" >&2
  exit 1
fi
image=$(docker inspect --format '{{.Image}}' "$drainer")

# Runs in a container, with the old volume at /old. Exits with 3 if the volume is not a node's.
# Without its Raft log, a node joins the current cluster, whichever cluster it belonged to.
copy='
grep -qs "\"clusterName\": \"compose\"" /old/node.json || exit 3
if [ -e "/cluster/imported-$1" ]; then echo "$1: already imported"; exit; fi
shards=$(grep "\"shards\":" /old/node.json | tr -cd 0-9)
if ! grep -qs "\"shards\": $shards," /cluster/node-*/data/node.json; then
  echo "$1 has $shards shards; import it into a cluster that was first started with TORCHRING_CLUSTER_SHARDS=$shards" >&2
  exit 1
fi
rm -rf /cluster/incoming
mkdir /cluster/incoming
cp -a /old /cluster/incoming/data
rm -rf /cluster/incoming/data/control
touch /cluster/incoming/stopped
sync -f /cluster/incoming
mv /cluster/incoming "/cluster/imported-$1"
echo "$1: copied $(du -sh /old | cut -f 1)"'

named=$#
[ "$named" -gt 0 ] || set -- $(docker volume ls -q --filter dangling=true | grep -E '^[0-9a-f]{64}$' || true)
echo "Volumes to check: $#" >&2
found=0
for volume; do
  # "docker run" would create a volume that does not exist.
  docker volume inspect "$volume" >/dev/null
  status=0
  docker run --rm --network none --volumes-from "$drainer" --mount "source=$volume,target=/old,readonly,volume-nocopy" \
    --entrypoint sh "$image" -ec "$copy" sh "$volume" || status=$?
  if [ "$status" = 0 ]; then found=$((found + 1))
  elif [ "$status" != 3 ]; then exit "$status"
  elif [ "$named" -gt 0 ]; then
    echo "$volume is not the volume of a compose node" >&2
    exit 1
  fi
done
if [ "$found" = 0 ]; then echo "Found no orphaned volume of a compose node"
else echo "The drainer takes over within a minute. Follow it with: docker logs -f $drainer"; fi
