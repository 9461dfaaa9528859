# SPDX-License-Identifier: BSD-3-Clause
# Sourced by scripts/guest/machines: disks that forget. Killing QEMU is no power cut, because this machine's page cache
# keeps every write. So nbdkit serves each disk, and keeps writes in a cache of its own until the guest flushes them.
# The cache ends with the process. These files in the folder `state` belong to the disk of machine N:
#   diskN          the medium: what was flushed
#   diskN.cache    leads to the cache, which has each written block at its offset on the disk
#   diskN.hold     the socket of nbdkit-pause-filter(1). While the filter pauses, no flush ends
#   diskN.fails    while this file exists, each write fails
: "${state:?}"

# make_disk N: a blank file system of the kind that `up` has noted. 512 MiB are more than the least size of XFS.
make_disk() {
  local disk=$state/disk$1
  truncate -s 512M "$disk"
  case $(cat "$state/file-system") in
    ext4) mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$disk" ;;
    xfs) mkfs.xfs -q "$disk" ;;
    *) echo "scripts/guest/machines: CAISSON_GUEST_FILE_SYSTEM must be ext4 or xfs" >&2; exit 2 ;;
  esac
}

# start_disk N: serves the disk, and sets `drive` to QEMU's arguments for it.
start_disk() {
  local disk=$state/disk$1 pid i
  stop_disk "$1"
  [[ -f $disk ]] || make_disk "$1"
  # fuamode=discard saves the flushes of this machine, whose power stays on.
  TMPDIR=$state nbdkit --unix "$disk.socket" --pidfile "$disk.server" \
    --filter=error --filter=cache --filter=pause --filter=fua file "$disk" \
    error-pwrite-rate=100% "error-pwrite-file=$disk.fails" cache=writeback cache-min-block-size=4096 \
    "pause-control=$disk.hold" fuamode=discard
  for ((i = 0; i < 200; ++i)); do
    [[ -s $disk.server ]] && break
    sleep 0.05
  done
  pid=$(cat "$disk.server")
  # The cache is the only deleted file that the server has open.
  ln -s "$(find "/proc/$pid/fd" -lname '* (deleted)')" "$disk.cache"
  # shellcheck disable=SC2034 # the caller uses it
  drive=(-drive "file=nbd:unix:${disk//,/,,}.socket,if=none,id=disk,format=raw,cache=writeback,werror=report,rerror=report"
    -device 'virtio-blk-pci,bus=pcie.0,drive=disk')
}

# The process id of the server of disk N, if it runs.
disk_server() {
  local pid
  pid=$(cat "$state/disk$1.server" 2>/dev/null) || return 1
  grep -qsa "disk$1.socket" "/proc/$pid/cmdline" && echo "$pid"
}

# stop_disk N: the disk loses its power.
stop_disk() {
  local pid
  while pid=$(disk_server "$1"); do
    kill -KILL "$pid" 2>/dev/null || true
    sleep 0.02
  done
  rm -f "$state/disk$1".{server,socket,hold,cache,fails}
}
