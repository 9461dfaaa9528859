# SPDX-License-Identifier: BSD-3-Clause
# Sourced by the scripts that make trees for virtual machines to boot.

# crc32 is listed because rxe needs it when a device is made, and does not name it as a dependency.
guest_modules=(virtio_pci 9pnet_virtio 9p overlay virtio_net dax device_dax libnvdimm nfit nd_pmem dax_pmem
  virtio_blk ext4 crc32_generic crc32c_generic xfs rdma_rxe ib_uverbs rdma_ucm dummy sch_ingress cls_flower cls_matchall
  act_gact tcp_diag uio_pci_generic)

# make_initramfs TREE OUT: makes OUT/kernel and OUT/initramfs from the kernel and the busybox of TREE. The initramfs
# loads the modules, mounts the tree that the machine is given, and starts scripts/guest/init. With caisson.systemd on
# the kernel's command line, it starts the system on the machine's disk instead.
make_initramfs() {
  local tree=$1 out=$2 version root applet file n=100
  # Packages of Debian 13 have these folders only below /usr.
  for file in bin lib; do [[ -e $tree/$file ]] || ln -s "usr/$file" "$tree/$file"; done
  version=$(basename "$(ls -d "$tree"/lib/modules/* | sort -V | tail -n 1)")
  root=$(mktemp -d)
  mkdir -p "$root"/{bin,proc,sys,dev,modules,tree,over}
  cp "$tree/bin/busybox" "$root/bin/"
  for applet in sh head mount mkdir insmod dmesg tail sleep switch_root; do
    ln -s busybox "$root/bin/$applet"
  done
  [[ -f $tree/lib/modules/$version/modules.dep.bin ]] || depmod -b "$tree" "$version"
  # -C /dev/null ignores the tree's own modprobe.d, whose rules name programs that are not there yet.
  while read -r file; do
    cp "$file" "$root/modules/$n-$(basename "$file")"
    case $file in *.xz) xz -d "$root/modules/$n-$(basename "$file")" ;; esac
    n=$((n + 1))
  done < <(for module in "${guest_modules[@]}"; do
    modprobe -C /dev/null -d "$tree" -S "$version" --show-depends "$module" 2>/dev/null |
      sed -n 's/^insmod \(.*\.ko[^ ]*\).*/\1/p'
  done | awk '!seen[$0]++')
  cat >"$root/init" <<'INIT'
#!/bin/sh
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
read -r cmdline </proc/cmdline
case $cmdline in *caisson.probe*) echo guest: alive; echo o >/proc/sysrq-trigger; sleep 10 ;; esac
for module in /modules/*; do
  # A large module takes seconds in an emulated machine.
  case "$cmdline $module" in
    *caisson.tcp*-ib_* | *caisson.tcp*-rdma_* | *caisson.tcp*_cm.ko*) continue ;;
    *-ext4.ko) [ -b /dev/vda ] || continue ;;
    *-xfs.ko) [ "$(head -c 4 /dev/vda 2>/dev/null)" = XFSB ] || continue ;;
  esac
  insmod "$module" || { echo "guest: cannot load $module"; dmesg | tail -n 2; }
done
echo 1 >/sys/devices/system/cpu/cpu1/online
case $cmdline in *caisson.systemd*)
  mount -t ext4 /dev/vda /tree
  for d in proc sys dev; do mount --move /$d /tree/$d; done
  exec switch_root /tree /sbin/init ;;
esac
options=trans=virtio,version=9p2000.L,msize=1048576
mount -t 9p -o $options,cache=loose,ro tree /tree || echo "guest: no tree"
mount -t tmpfs tmpfs /over
mkdir /over/upper /over/work /newroot
mount -t overlay -o lowerdir=/tree,upperdir=/over/upper,workdir=/over/work overlay /newroot
mkdir -p /newroot/source /newroot/build /newroot/out
mount -t 9p -o $options source /newroot/source || echo "guest: no source"
for d in proc sys dev; do mount --move /$d /newroot/$d; done
exec switch_root /newroot /bin/bash /source/scripts/guest/init
INIT
  chmod +x "$root/init"
  (cd "$root" && find . | cpio -o -H newc 2>/dev/null | gzip -1) >"$out/initramfs"
  cp "$tree/boot/vmlinuz-$version" "$out/kernel"
  rm -rf "$root"
}
