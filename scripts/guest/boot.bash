# SPDX-License-Identifier: BSD-3-Clause
# Sourced by the scripts that boot virtual machines from build-guest (scripts/guest/tree, scripts/guest/compile).
# `dir` is that folder. own=1: the virtual machines have this machine's files, and the programs built here
# (scripts/guest/own). CAISSON_GUEST_BUILD: another folder as /build.
: "${dir:?}"
: "${own:=0}"
kernel=$dir tree=$dir/tree
build=${CAISSON_GUEST_BUILD:-$dir/build}
if ((own)); then kernel=$dir/own tree=/ build=${CAISSON_GUEST_BUILD:-$PWD/build}; fi

[[ -f $kernel/initramfs ]] || { echo "$0: run scripts/guest/compile (or scripts/guest/own) first" >&2; exit 2; }
mkdir -p "$dir/out"

# Without tsc=reliable, an emulated machine takes its time from the HPET. That is slow to read, and wraps while the
# machine is paused, so that its monotonic clock runs backward afterwards. The other options save time.
kernel_options='console=ttyS0 panic=-1 quiet tsc=reliable mitigations=off cryptomgr.notests init_on_alloc=0'
# A kernel measures the rate of the TSC while it boots, which a busy host may disturb. So it is told the rate.
# The TSC is that of the host, which states its rate as half of its bogomips.
if [[ $(uname -m) == x86_64 ]]; then
  kernel_options+=" tsc_early_khz=$(LC_ALL=C awk '/^bogomips/ { printf "%d", $3 * 500; exit }' /proc/cpuinfo)"
fi
# On a busy host, the kernel's test of its timer interrupt may see too few ticks, and the kernel then panics.
kernel_options+=' no_timer_check'
# A kernel patches its own code while it boots. In QEMU 7.2 another processor may go on running the old code, and the
# kernel then panics. So the initramfs starts the second processor, after the modules.
kernel_options+=' maxcpus=1 noreplace-smp'

# boot ARGUMENT…: the console reads the pipe `keyboard`, if that is set.
boot() {
  exec qemu-system-x86_64 "$@" -nographic -no-reboot -kernel "$kernel/kernel" -initrd "$kernel/initramfs" <>"${keyboard:-/dev/null}"
}

# Tries out once whether a machine boots with KVM, because not every machine that has /dev/kvm can boot a stock kernel
# with it.
accelerator() {
  if [[ ! $dir/accelerator -nt ${BASH_SOURCE[0]} ]]; then
    local kvm=(-accel kvm -cpu host -m 512M -nic none -append "$kernel_options caisson.probe")
    if [[ -w /dev/kvm ]] && timeout 30 bash -c "$(declare -f boot); kernel=${kernel@Q}; boot ${kvm[*]@Q}" 2>/dev/null |
      grep -q 'guest: alive'; then
      echo '-accel kvm -cpu host' >"$dir/accelerator"
    else
      # QEMU 7.2 may leave wrong flags after cmpxchg16b, and the kernel then panics in its allocator.
      # With erms or fsrm, programs copy and clear memory by `rep movsb` and `rep stosb`, which QEMU runs byte by byte.
      echo '-accel tcg,thread=multi -cpu max,cx16=off,erms=off,fsrm=off' >"$dir/accelerator"
    fi
  fi
  cat "$dir/accelerator"
}

# QEMU reads two commas as one that belongs to the path.
share() { printf 'local,path=%s,mount_tag=%s,security_model=none,multidevs=remap%s' "${1//,/,,}" "$2" "${3:-}"; }

# machine MIB NVDIMM…: sets `machine` to QEMU's arguments for two NUMA nodes with so much memory, and these files as
# NVDIMMs.
machine() {
  local mib=$1 n=0 file
  shift
  read -ra machine < <(accelerator)
  # shellcheck disable=SC2054 # QEMU separates by commas
  machine+=(-machine 'q35,nvdimm=on,nvdimm-persistence=mem-ctrl' -m "${mib}M,slots=8,maxmem=16G" -smp 2,sockets=2
    -object "memory-backend-ram,id=m0,size=$((mib / 2))M" -object "memory-backend-ram,id=m1,size=$((mib / 2))M"
    -numa node,nodeid=0,cpus=0,memdev=m0 -numa node,nodeid=1,cpus=1,memdev=m1)
  for file in "$@"; do
    [[ -f $file ]] || truncate -s 256M "$file"
    machine+=(-object "memory-backend-file,id=nv$n,share=on,mem-path=${file//,/,,},size=256M"
      -device "nvdimm,memdev=nv$n,id=nvdimm$n,node=0")
    n=$((n + 1))
  done
  machine+=(-virtfs "$(share "$tree" tree ,readonly=on)" -virtfs "$(share "$PWD" source ,readonly=on)"
    -virtfs "$(share "$build" build ,readonly=on)" -virtfs "$(share "$dir/out" out)")
}
