# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Sourced by scripts/package/archive. Writes an OCI image with one layer, and uses the current directory for its parts.

# KIND: stores the input, and prints its descriptor.
blob() {
  local digest
  digest=$(tee blob | sha256sum | cut -c 1-64)
  printf '{"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %d}' "$1" "$digest" "$(stat -c %s blob)"
  mv blob "layout/blobs/sha256/$digest"
}

# ROOT VERSION FILE
pack_image() {
  local user=65532 layer config manifest
  mkdir -p "$1"/{dev,etc,proc,sys} data layout/blobs/sha256
  mkdir -m 1777 "$1/tmp"
  echo "caisson:x:$user:$user::/data:/sbin/nologin" >"$1/etc/passwd"
  echo "caisson:x:$user:" >"$1/etc/group"
  echo 'hosts: files dns' >"$1/etc/nsswitch.conf"
  tar --sort=name --owner=0 --group=0 --numeric-owner -cf layer.tar -C "$1" .
  tar --owner=$user --group=$user --numeric-owner -rf layer.tar ./data
  layer=$(gzip -n <layer.tar | blob layer.v1.tar+gzip)
  config=$(jq -cn --arg user $user:$user --arg layer "sha256:$(sha256sum <layer.tar | cut -c 1-64)" '{
    architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
    config: {User: $user, Entrypoint: ["/opt/caisson/bin/caisson"], Cmd: ["--help"], Env: ["PATH=/opt/caisson/bin"],
      WorkingDir: "/data", Volumes: {"/data": {}}, ExposedPorts: {"7711/tcp": {}}}}' | blob config.v1+json)
  manifest=$(jq -cn --argjson config "$config" --argjson layer "$layer" '{schemaVersion: 2,
    mediaType: "application/vnd.oci.image.manifest.v1+json", config: $config, layers: [$layer]}' | blob manifest.v1+json)
  jq -c --arg version "$2" '{schemaVersion: 2, manifests: [. + {annotations: {"org.opencontainers.image.ref.name": $version}}]}' \
    <<<"$manifest" >layout/index.json
  echo '{"imageLayoutVersion": "1.0.0"}' >layout/oci-layout
  tar --sort=name --owner=0 --group=0 --numeric-owner -cf "$3" -C layout oci-layout index.json blobs
}
