#!/bin/sh
# Replaces the outdated pods of the StatefulSet, one at a time, and only when "kvorum cluster can-stop" agrees. Run it after
# "kubectl apply" or "kubectl rollout restart". It is safe to interrupt and to repeat; run only one at a time.
set -eu
namespace=${1:?usage: rollout.sh NAMESPACE}
# Set it to the empty string while the pods are not secured.
CLIENT_FLAGS=${CLIENT_FLAGS---security-dir /security}

k() { kubectl --namespace "$namespace" "$@"; }
say() { [ "$1" = "${said:-}" ] || echo "$1"; said=$1; }

# Asks in one pod after another, because a pod may be unresponsive, or run a release without the command.
can_stop() {
  for asked in $running; do
    answer=$(k exec "$asked" -c kvorum -- timeout 60 kvorum cluster can-stop "$1.kvorum-peers.$namespace.svc:45678" \
      $CLIENT_FLAGS 2>&1) && return 0
    [ $? != 3 ] || break
  done
  refusal=${refusal:-$answer}
  return 1
}

replace() {
  say "replacing $1"
  k delete pod "$1" --wait=false --ignore-not-found >/dev/null
}

while :; do
  # The update revision is current only once the controller has seen the latest change.
  state=$(k get statefulset kvorum -o jsonpath='{.metadata.generation},{.status.observedGeneration},{.spec.replicas},{.status.updateRevision}')
  IFS=, read -r generation observed replicas revision <<EOF
$state
EOF
  pods=$(k get pods -l app.kubernetes.io/name=kvorum,statefulset.kubernetes.io/pod-name -o jsonpath='{range .items[*]}{.metadata.name},{.metadata.labels.controller-revision-hash},{.metadata.deletionTimestamp},{.status.containerStatuses[?(@.name=="kvorum")].state.running.startedAt},{.status.containerStatuses[?(@.name=="kvorum")].started}{"\n"}{end}')
  count=0 running='' outdated='' down='' busy='' refusal=''
  while IFS=, read -r pod hash deleted since started; do
    [ -n "$pod" ] || continue
    count=$((count + 1))
    if [ -n "$deleted" ]; then busy=$pod
    elif [ "$hash" != "$revision" ] && [ -z "$since" ]; then down=$pod
    elif [ "$hash" != "$revision" ]; then outdated="$pod $outdated" running="$running $pod"
    elif [ "$started" = true ]; then running="$pod $running"
    else busy=$pod
    fi
  done <<EOF
$pods
EOF

  if [ "$generation" != "$observed" ]; then say "waiting for the controller"
  # A pod that does not run is part of no majority.
  elif [ -n "$down" ]; then replace "$down"
  # A template that cannot start costs one pod, not all that the quorum could spare.
  elif [ -n "$busy" ]; then say "waiting for $busy to start"
  elif [ "$count" -ne "$replicas" ]; then say "waiting for the controller"
  elif [ -n "$outdated" ]; then
    for pod in $outdated; do
      if can_stop "$pod"; then replace "$pod" && continue 2; fi
    done
    say "waiting: $refusal"
  else
    # The last pod has caught up when the cluster could lose any pod again.
    for pod in $running; do can_stop "$pod" || break; done
    [ -n "$refusal" ] || break
    say "waiting: $refusal"
  fi
  sleep 1
done
echo "all $replicas pods are up to date"
