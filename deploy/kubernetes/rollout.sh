#!/bin/sh
# Updates the pods of a StatefulSet of voters after `kubectl apply`, one at a time, and only while the others are ready.
#
#   sh rollout.sh NAME [NAMESPACE]
#
# It evicts ready pods instead of deleting them, so the API server checks the PodDisruptionBudget and a concurrent node drain
# cannot take a second voter. It exits with 0 when every pod is up to date and available, and with 1 after TIMEOUT seconds
# (600) without progress. It is safe to interrupt and to run again. See docs/operations/deploying.md.
# It replaces `kubectl rollout status`, which does not work with OnDelete.
# It waits for the readiness probes, and not for `graft status`, whose exit code also depends on the results of jobs.
#
# It needs permission to read the StatefulSet, its pods and its PodDisruptionBudget, to create pods/eviction, and for
# rollbacks to delete pods. If it may also list volume claims, it warns about claims beyond `replicas`, whose pods may be voters.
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

# The budget refuses every eviction while two pods are unready, as after a bad update that also scaled from 3 to 5. The quorum
# does not depend on an unready pod if none of its containers runs, or if a majority is available without it.
delete_if_unneeded() {
  pod=$(get pod "$1" --output \
    'jsonpath={.metadata.resourceVersion},{.status.conditions[?(@.type=="Ready")].status},{.status.containerStatuses[*].state.running.startedAt}') ||
    return 1
  case $pod in
    *,True,*) return 1 ;;
    *,) ;;
    *) [ $((2 * ready)) -gt "$replicas" ] && [ $((2 * ${available:-0})) -gt "$replicas" ] || return 1 ;;
  esac
  # The precondition fails if the pod has become ready since it was read.
  printf '{"apiVersion":"v1","kind":"DeleteOptions","preconditions":{"resourceVersion":"%s"}}' "${pod%%,*}" |
    kubectl delete --raw "/api/v1/namespaces/$namespace/pods/$1" --filename - >/dev/null
}

replace() {
  if refusal=$(evict "$1" 2>&1); then
    echo "evicted $1"
  elif echo "$refusal" | grep -q 'disruption budget' && delete_if_unneeded "$1"; then
    echo "deleted $1, which was not ready"
  else
    echo "$1: $refusal" >&2
    return 1
  fi
}

# Replaces the first of the given pods that can go.
replace_one() {
  for candidate; do
    if replace "$candidate"; then return 0; fi
  done
  return 1
}

# Without the budget, an eviction is a plain deletion.
get poddisruptionbudget "$name" >/dev/null

# Volumes outlive a scale-down whether or not their voters were removed, so this is no reason to refuse.
replicas=$(get statefulset "$name" --output 'jsonpath={.spec.replicas}')
volumes=$(get persistentvolumeclaims --selector "app.kubernetes.io/name=$name" --output name 2>/dev/null |
  sed 's/.*-//' | sort -u | grep -c . || true)
if [ "$volumes" -gt "$replicas" ]; then
  echo "warning: $name has $replicas replicas, but volumes for $volumes. If the missing pods are still voters, a restart can" \
    "lose the quorum: interrupt this within 10 s, and scale up again or remove those voters" >&2
  sleep 10
fi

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
    next=$(echo "$outdated" | grep -v ',True,$' | cut -d , -f 1 | sort -r)
  fi

  if replace_one $next; then
    deadline=$(($(date +%s) + timeout))
  elif [ "$(date +%s)" -ge "$deadline" ]; then
    echo "no progress for $timeout s: $ready of $replicas pods of $name are ready. Fix the others, then run this again" >&2
    exit 1
  fi
  sleep 1
done
