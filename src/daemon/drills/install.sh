#!/bin/sh
# Makes a binary, by default $INSTALLED, the one that this node starts next, and writes the settings that depend on its version.
set -eu

binary=${1:-$INSTALLED}
peers='' nodes=''
# 0.1.0 takes no host names, and has no tokens.
for node in node-0 node-1 node-2; do
  found=$(getent hosts $node)
  peers="$peers\"${found%% *}:7946\","
  nodes="$nodes\"$node=${found%% *}:3000\","
done
{
  echo "cluster.seed_peers = [$peers]"
  echo "netting.nodes = [$nodes]"
  [ "$binary" = bin/0.1.0 ] || echo "server.write_tokens = [\"$TOKEN\"]"
} >firedrill.toml
"$binary" --config firedrill.toml --check >/dev/null
ln -sf "$binary" firedrilld
