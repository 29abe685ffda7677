#!/usr/bin/env bash
# Does the tasks of an operator that take several steps (docs/guides/kubernetes.md).
#
#   task.sh install-authority FOLDER   stores the files of `sextant token create` as secrets, unless there are some
#   task.sh save-authority FOLDER      copies the secrets to a new folder
#   task.sh renew-token                makes a join token with the installed authority
#   task.sh rotate [--finish]          takes a step of `sextant certificate rotate`
#   task.sh wait                       waits until all pods run
#   task.sh restart                    replaces the pods one at a time, after a change of the manifests
#   task.sh check IMAGE                checks whether the cluster may return to an older image
#   task.sh grow-disks SIZE            enlarges the zones' claims; apply manifests with that size afterwards
#   task.sh move-admin                 starts admin-0 with a new volume, after its host or zone is lost
#
# It uses the current context of kubectl, and the namespace in NAMESPACE, by default sextant.
set -euo pipefail
umask 077
namespace=${NAMESPACE:-sextant}
authority=(ca.pem ca-key.pem operator.pem)

fail() { echo "task.sh: $*" >&2; exit 1; }
k() { kubectl --namespace "$namespace" "$@"; }
admin() { k exec admin-0 --container admin -- "$@"; }
connect_admin() { admin sextant cluster connect --join sextant --folder "$1"; }
secret_of() { if [[ $1 == token ]]; then echo sextant-token; else echo sextant-admin; fi; }
installed() { k get secret "$(secret_of "$1")" --output "jsonpath={.data.${1//./\\.}}" | base64 --decode; }

retry() {
  local end=$((SECONDS + 300))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end)) || { "$@"; return; }
    sleep 1
  done
}

# The StatefulSet's status may still describe the pod before, so the pod itself must answer too.
await_admin() {
  k rollout status statefulset/admin --timeout 5m
  retry admin true
}

# Copies files from admin-0 to their secret, in one change. No key appears in a command line.
store() { # folder, files
  local file text data=""
  for file in "${@:2}"; do
    text=$(admin base64 --wrap 0 "$1/$file")
    [[ -n $text ]] || fail "$1/$file in admin-0 is empty"
    data+="${data:+,}\"$file\":\"$text\""
  done
  echo "{\"data\":{$data}}" | k patch secret "$(secret_of "$2")" --patch-file /dev/stdin
}

# The mounted secret is read-only, and may be a minute old.
copy_authority_to_admin() { # folder
  local file
  admin mkdir -p -m 700 "$1"
  for file in "${authority[@]}"; do
    installed "$file" | k exec -i admin-0 --container admin -- sh -c "umask 077; cat >$1/$file && test -s $1/$file"
  done
}

task_install-authority() {
  local file sources=()
  for file in "${authority[@]}" token; do
    [[ -s $1/$file ]] || fail "there is no $1/$file: run \`sextant token create --folder $1\`"
    [[ $file == token ]] || sources+=("--from-file=$1/$file")
  done
  if ! k get secret sextant-admin >/dev/null 2>&1; then k create secret generic sextant-admin "${sources[@]}"; fi
  installed ca.pem | cmp --silent - "$1/ca.pem" ||
    fail "the cluster has another authority, which stays. For a new token, run \`task.sh renew-token\`"
  if ! k get secret sextant-token >/dev/null 2>&1; then k create secret generic sextant-token "--from-file=$1/token"; fi
}

task_save-authority() {
  local file
  k get secret sextant-admin sextant-token >/dev/null
  mkdir "$1"
  for file in "${authority[@]}" token; do installed "$file" >"$1/$file"; done
}

task_renew-token() {
  local folder=/var/tmp/renewal
  await_admin
  copy_authority_to_admin $folder
  admin sextant token create --folder $folder >/dev/null
  store $folder operator.pem
  store $folder token
  admin rm -r $folder
}

# The step changes the cluster and the folder together, and may stop at any point. So admin-0 works from that folder
# until the secrets have its files, and the folder stays on the volume until the last step has succeeded.
task_rotate() {
  local folder=/data/rotation files status=0
  await_admin
  files=$(admin sh -c "mkdir -p -m 700 $folder; ls $folder")
  if [[ $files != *next* && $files != *replaced-* ]]; then copy_authority_to_admin $folder; fi
  connect_admin $folder >/dev/null
  if [[ $# == 0 || $files == *next* || $files != *replaced-* ]]; then
    admin sextant certificate rotate "$@" >/dev/null || status=$?
  fi
  store $folder "${authority[@]}"
  k delete pod admin-0
  task_renew-token
  connect_admin /tls >/dev/null
  ((status == 0)) || fail "\`sextant certificate rotate\` failed with the error above. Correct its cause, and repeat this step"
  if (($# > 0)); then admin rm -r $folder; fi
  echo "Run \`task.sh save-authority FOLDER\`, and give its ca.pem to all clients."
}

# Lists the pods that the StatefulSets should have, including those that do not exist yet.
pods_of() { # selector
  k get statefulsets --selector "app=sextant,$1" --no-headers --output custom-columns=:.metadata.name,:.spec.replicas |
    awk '{ for (number = 0; number < $2; number++) print "pod/" $1 "-" number }'
}

task_wait() {
  local pods pod
  await_admin
  pods=$(pods_of zone)
  for pod in $pods; do
    k wait "$pod" --for create --timeout 5m >/dev/null
    k wait "$pod" --for 'jsonpath={.status.phase}=Running' --timeout 10m
  done
}

task_restart() {
  local line edges edge
  task_wait
  # Each edge restarts in turn, so the others must be able to take its clients.
  edges=$(pods_of component=edge)
  for edge in $edges; do
    k wait "$edge" --for condition=Ready --timeout 5m ||
      fail "an edge is not ready, so no pod was restarted. A new pod needs \`task.sh renew-token\`"
  done
  admin sextant cluster upgrade --timeout-ms 600000 --restart-with 'echo pod/{}' | while read -r line; do
    if [[ $line == pod/* ]]; then k delete "$line"; else echo "$line"; fi
  done
}

# A container runtime may cut a long stream short without an error, which only tar then notices.
fetch_programs() { k exec admin-0 --container "$1" -- tar -c -C /usr/local/bin . >"$2" && tar -t -f "$2" >/dev/null; }
send_programs() { k exec -i "$1" -- sh -c "mkdir -p $3 && tar -x -C $3" <"$2"; }

task_check() {
  local container=image-$RANDOM folder=/var/tmp/programs pods pod status=0
  programs=$(mktemp)
  trap 'rm -f "$programs"' EXIT
  await_admin
  pods=$(k get pods --selector app=sextant,zone --output name)
  k debug admin-0 --quiet --profile restricted --image "$1" --container $container -- sleep 3600
  retry fetch_programs $container "$programs" || fail "cannot read the programs of the image $1"
  for pod in $pods; do
    echo "copying the programs to $pod"
    retry send_programs "$pod" "$programs" $folder
  done
  admin sextant cluster upgrade --check --to $folder || status=$?
  for pod in $pods; do k exec "$pod" -- rm -r $folder; done
  k delete pod admin-0 # Nothing else removes the second container.
  await_admin
  return $status
}

# The claim template of a StatefulSet cannot change. So a copy of the live set replaces it, and adopts its running pods.
# The copy is kept on the set's first claim meanwhile, where a repetition of the task finds it.
resize_template() { # set, size
  local claim=pvc/data-$1-0 copy owners
  copy=$(k get statefulset "$1" --ignore-not-found --output json)
  copy=${copy:-$(k get "$claim" --output 'jsonpath={.metadata.annotations.sextant-set}')}
  [[ -n $copy ]] || return 0
  # A new object has no version, and must not inherit the finalizer of a deletion that is in progress.
  copy=$(k patch --local --filename - --output json --type json --patch '[
    {"op": "add", "path": "/metadata/resourceVersion", "value": ""}, {"op": "add", "path": "/metadata/finalizers", "value": []},
    {"op": "add", "path": "/spec/volumeClaimTemplates/0/spec/resources/requests/storage", "value": "'"$2"'"}]' <<<"$copy")
  # The creator of an object owns all its fields, so Helm could change none unless the earlier owners are restored.
  owners=$(k get "$claim" --output 'jsonpath={.metadata.annotations.sextant-owners}')
  owners=${owners:-$(k get statefulset "$1" --show-managed-fields --output 'jsonpath={.metadata.managedFields}')}
  k annotate --overwrite "$claim" "sextant-set=$copy" "sextant-owners=$owners" >/dev/null
  k delete statefulset "$1" --cascade=orphan --ignore-not-found
  # Without --raw, kubectl would record the whole copy as applied, and the next `apply` would reset `replicas`.
  k create --raw "/apis/apps/v1/namespaces/$namespace/statefulsets" --filename - <<<"$copy" >/dev/null
  k patch statefulset "$1" --type merge --patch "{\"metadata\":{\"managedFields\":${owners:-null}}}"
  k annotate "$claim" sextant-set- sextant-owners- >/dev/null
}

task_grow-disks() {
  local claims claim
  claims=$(k get pvc --selector app=sextant,component=agent --output name)
  for claim in $claims; do k patch "$claim" --patch "{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"$1\"}}}}"; done
  for claim in $claims; do
    if [[ $claim =~ /data-(.*)-0$ ]]; then resize_template "${BASH_REMATCH[1]}" "$1"; fi
  done
}

# The claim disappears with its pod, and the StatefulSet then creates both again.
task_move-admin() {
  k delete pvc data-admin-0 --ignore-not-found --wait=false
  k delete pod admin-0 --force --ignore-not-found
  await_admin
  connect_admin /tls
}

case "${1:-}:$#:${2:-}" in
  install-authority:2:* | save-authority:2:* | check:2:* | grow-disks:2:* | rotate:2:--finish) "task_$1" "$2" ;;
  renew-token:1: | rotate:1: | wait:1: | restart:1: | move-admin:1:) "task_$1" ;;
  *) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac
