#!/bin/sh
# Updates the pods of a StatefulSet of voters after `kubectl apply`, one at a time, and only while the others are ready.
#
#   sh rollout.sh NAME [NAMESPACE]
#
# It evicts pods instead of deleting them, so the API server checks the PodDisruptionBudget and a concurrent node drain
# cannot take a second voter. It exits with 0 when every pod is up to date and available, and with 1 after TIMEOUT seconds
# (600) without progress. It is safe to interrupt and to run again. See docs/operations/deploying.md.
set -eu

name=${1:?usage: sh rollout.sh NAME [NAMESPACE]}
namespace=$(kubectl get statefulset "$name" ${2:+--namespace "$2"} --output 'jsonpath={.metadata.namespace}')
timeout=${TIMEOUT:-600}
deadline=$(($(date +%s) + timeout))

get() { kubectl get --namespace "$namespace" "$@"; }

evict() {
  printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"}}' "$1" |
    kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

# Without the budget, an eviction is a plain deletion.
get poddisruptionbudget "$name" >/dev/null

while :; do
  state=$(get statefulset "$name" --output \
    'jsonpath={.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.status.availableReplicas}')
  IFS=, read -r generation observed revision replicas available <<END
$state
END
  # One line for each pod: name, revision, readiness, and the time of its deletion if it is terminating.
  pods=$(get pods --selector "app.kubernetes.io/name=$name" --output \
    'jsonpath={range .items[*]}{.metadata.name},{.metadata.labels.controller-revision-hash},{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}{"\n"}{end}')
  ready=$(echo "$pods" | grep -c ',True,$' || true)
  outdated=$(echo "$pods" | grep -v ",$revision," | grep ',$' || true)

  next=
  if [ "$observed" != "$generation" ]; then
    : # The controller has not seen the change yet, so the revision is the old one.
  elif [ "$ready" = "$replicas" ] && [ "$available" = "$replicas" ]; then
    if [ -z "$outdated" ]; then
      echo "all $replicas pods of $name are up to date"
      exit 0
    fi
    next=$(echo "$outdated" | tail -n 1 | cut -d , -f 1)
  else
    # An outdated pod that is not ready may go at once. That is how a bad update is rolled back.
    next=$(echo "$outdated" | grep -v ',True,$' | tail -n 1 | cut -d , -f 1)
  fi

  if [ -n "$next" ] && evict "$next"; then
    echo "evicted $next"
    deadline=$(($(date +%s) + timeout))
  elif [ "$(date +%s)" -ge "$deadline" ]; then
    echo "no progress for $timeout s: $ready of $replicas pods of $name are ready. Fix the others, then run this again" >&2
    exit 1
  fi
  sleep 1
done
